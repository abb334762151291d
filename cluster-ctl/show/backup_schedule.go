package show

import (
	"fmt"
	"io"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// BackupStatus writes the schedule of content backups with its state.
func BackupStatus(w io.Writer, s api.BackupStatus) {
	if s.Schedule == nil {
		fmt.Fprintln(w, "no backup schedule; set one with 'cluster-ctl backup schedule set'")
		return
	}
	line := func(label, format string, args ...any) {
		fmt.Fprintf(w, "%-15s%s\n", label+":", fmt.Sprintf(format, args...))
	}
	line("Target", "%s", Name(s.Schedule.Target))
	line("Every", "%s", syntax.DurationText(s.Schedule.Every()))
	line("Keeps", "%s", s.Schedule.Keep)
	if n := len(s.Schedule.Recipients); n > 0 {
		line("Secrets", "encrypted to %s", counted(uint64(n), "recipient"))
	} else if s.Schedule.SkipSecrets {
		line("Secrets", "skipped")
	}
	if limit := s.Schedule.BytesPerSecond; limit > 0 {
		line("Limit", "%s/s", humanize.IBytes(limit))
	}
	if last := s.Last; last != nil {
		line("Last snapshot", "%s: %s (%d incomplete), %s, secrets: %s", Name(last.ID), counted(last.Pins, "pin"), last.Incomplete,
			humanize.IBytes(last.Bytes), snapshotSecrets(*last))
	}
	success := "never"
	if !s.LastSuccess.IsZero() {
		success = utc(s.LastSuccess)
		if last := s.Last; last != nil && last.Incomplete > 0 && !s.LastSuccess.Before(last.Finished) {
			success += ", except for " + counted(last.Incomplete, "incomplete pin")
		}
	}
	if s.Overdue {
		success += " (overdue)"
	}
	line("Last success", "%s", success)
	switch run := s.Running; {
	case run != nil && run.Pruning:
		line("Pruning", "on %s since %s", peerLabel(run.PeerName, run.Peer.String()), utc(run.Started))
	case run != nil:
		line("Running", "on %s since %s: %s, %s copied", peerLabel(run.PeerName, run.Peer.String()), utc(run.Started),
			counted(run.Pins, "pin"), humanize.IBytes(run.Bytes))
	}
	if !s.Next.IsZero() {
		line("Next", "%s", utc(s.Next))
	}
	if s.Error != "" {
		line("Error", "%s", Sentence(s.Error))
	}
	if s.PruneError != "" {
		line("Prune error", "%s", Sentence(s.PruneError))
	}
}
