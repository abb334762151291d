package diskmonitor

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node"
)

// timeWrites writes to the disks of the data directory and the repository until ctx is done. Idle peers do so too,
// because a peer is sick only by comparison. The node itself fences a disk of ipfs.disks that hangs.
func (m *Monitor) timeWrites(ctx context.Context) {
	for backoff.Sleep(ctx, diskInterval) {
		for _, dir := range m.onePerDisk() {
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

// onePerDisk returns the data directory, and the directories of the repository that are on other file systems.
func (m *Monitor) onePerDisk() []string {
	dirs := []string{m.dir}
	own, err := vfs.Default.Stat(m.dir)
	if err != nil || m.repository == "" {
		return dirs
	}
	seen := map[vfs.DeviceID]bool{own.DeviceID(): true}
	blocks, database := node.DataDirs(m.repository)
	for _, dir := range []string{blocks, database} {
		if info, err := vfs.Default.Stat(dir); err == nil && !seen[info.DeviceID()] {
			dirs, seen[info.DeviceID()] = append(dirs, dir), true
		}
	}
	return dirs
}

// touch sets a directory's access time and syncs it, which needs no space and leaves no file.
func touch(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(os.Chtimes(dir, time.Now(), time.Time{}), f.Sync(), f.Close())
}
