package diskmonitor

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node"
)

// timeWrites writes to the disks of the data directory and the repository until ctx is done. Idle peers do so too,
// because a peer is sick only by comparison. The node itself fences a disk of ipfs.disks that hangs.
func (m *Monitor) timeWrites(ctx context.Context) {
	var dirs []string
	for complete := false; backoff.Poll(ctx, diskInterval); {
		if !complete { // not in every round, because on a hung mount this would block without being timed
			dirs, complete = m.onePerDisk()
		}
		for _, dir := range dirs {
			done := m.health.TimeWrite(dir)
			_ = m.probe(dir) // only its duration matters; check reports errors
			done()
		}
		m.noteReads()
	}
}

func (m *Monitor) noteReads() {
	if m.read != nil {
		m.health.NoteReads(m.read())
	}
}

// onePerDisk returns the data directory, and those of the log, the pinset and the repository that are on other file
// systems. complete is false while one does not exist.
func (m *Monitor) onePerDisk() (dirs []string, complete bool) {
	candidates := []string{m.dir, filepath.Join(m.dir, "raft"), filepath.Join(m.dir, "state")}
	if m.repository != "" {
		blocks, database := node.DataDirs(m.repository)
		candidates = append(candidates, blocks, database)
	}
	seen := map[vfs.DeviceID]bool{}
	complete = true
	for _, dir := range candidates {
		device, err := m.device(dir)
		if err != nil && dir == m.dir {
			return []string{dir}, false
		}
		if complete = complete && err == nil; err == nil && !seen[device] {
			dirs, seen[device] = append(dirs, dir), true
		}
	}
	return dirs, complete
}

func deviceOf(dir string) (vfs.DeviceID, error) {
	info, err := vfs.Default.Stat(dir)
	if err != nil {
		return vfs.DeviceID{}, err
	}
	return info.DeviceID(), nil
}

// touch sets a directory's access time and syncs it, which needs no space and leaves no file.
func touch(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(os.Chtimes(dir, time.Now(), time.Time{}), f.Sync(), f.Close())
}
