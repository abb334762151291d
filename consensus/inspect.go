package consensus

import (
	"fmt"
	"log/slog"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/holdfast-ipfs/holdfast/consensus/internal/snapshots"
)

// Inspection describes the Raft log and snapshots of a stopped peer, as found by Inspect.
type Inspection struct {
	First, Last uint64 // bounds of the log; 0 if it is empty
	Snapshot    uint64 // index of the newest intact snapshot, or 0
	// Unapplied counts the entries with commands that the machine has not applied. They may or may not
	// be committed.
	Unapplied uint64
}

// Inspect checks the log and the snapshots of a stopped peer without modifying them, and calls
// report for each problem. It decodes every entry and checks the sizes of the snapshot files. dir
// is Config.Dir, and applied is the machine's index.
func Inspect(fs vfs.FS, dir string, logs raft.LogStore, applied uint64, report func(problem string)) (Inspection, error) {
	store := snapshots.New(fs, fs.PathJoin(dir, "snapshots"), slog.New(slog.DiscardHandler))
	out := Inspection{}
	var err error
	if out.Snapshot, err = store.Inspect(report); err != nil {
		return out, err
	}
	if out.First, out.Last, err = logBounds(logs); err != nil {
		return out, err
	}
	if out.First > out.Snapshot+1 {
		report(fmt.Sprintf("the log starts at entry %d, but the newest intact snapshot ends at %d", out.First, out.Snapshot))
	}
	if end := max(out.Last, out.Snapshot); applied > end {
		report(fmt.Sprintf("the pinset has applied entry %d, but the log and snapshots end at %d", applied, end))
	}
	for index := max(out.First, 1); index <= out.Last; index++ {
		var entry raft.Log
		if err := logs.GetLog(index, &entry); err != nil {
			report(fmt.Sprintf("log entry %d: %v", index, err))
			continue
		}
		if entry.Type != raft.LogCommand {
			continue
		}
		commands, err := decodeEntry(entry.Data)
		if err != nil {
			report(fmt.Sprintf("log entry %d: %v", index, err))
		} else if index > applied && len(commands) > 0 {
			out.Unapplied++
		}
	}
	return out, nil
}
