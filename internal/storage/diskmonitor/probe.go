package diskmonitor

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node"
)

// timeWrites writes to the disks of the data directory and the repository until ctx is done. Idle peers do so too,
// because a peer is sick only by comparison. The node itself fences a disk of ipfs.disks that hangs.
func (m *Monitor) timeWrites(ctx context.Context) {
	for backoff.Sleep(ctx, diskInterval) {
		dirs := []string{m.dir}
		if m.repository != "" {
			blocks, database := node.DataDirs(m.repository)
			dirs = slices.Compact(append(dirs, blocks, database))
		}
		for _, step := range m.probe { // in this order, directories of one file system share a journal commit
			for _, dir := range dirs {
				done := m.health.TimeWrite(dir)
				_ = step(dir) // only its duration matters; check reports errors
				done()
			}
		}
	}
}

// touch sets a directory's access time, which needs no space and leaves no file.
func touch(dir string) error { return os.Chtimes(dir, time.Now(), time.Time{}) }

func syncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}
