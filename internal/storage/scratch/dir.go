package scratch

import (
	"cmp"
	"fmt"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// diskShare is what the open tables of one namespace may have written. An add of 20 million files with names of
// 255 bytes, in 50 million blocks, writes about 10 GiB.
const diskShare = 16 << 30

// Dir is a directory for tables. It is created with the first one. A nil Dir keeps everything in memory.
type Dir struct {
	// Threshold is the memory, in bytes, beyond which a collection moves to a table. The default is
	// what a table takes, so a collection pays for its memory up to here and for no more.
	Threshold int
	// Disk pays for the writes to a table until it is closed.
	Disk *share.Pool

	fs        vfs.FS
	path      string
	namespace string
	tables    *atomic.Uint64
}

// NewDir returns a Dir that owns everything at path.
func NewDir(fs vfs.FS, path string) *Dir {
	return &Dir{Threshold: tableMemory, Disk: share.NewBytes("disk space for temporary files", diskShare),
		fs: fs, path: path, namespace: api.DefaultNamespace, tables: new(atomic.Uint64)}
}

// For returns the same directory, with tables that are charged to a namespace instead of the default one.
func (d *Dir) For(namespace string) *Dir {
	if d == nil {
		return nil
	}
	charged := *d
	charged.namespace = cmp.Or(namespace, api.DefaultNamespace)
	return &charged
}

// Clear removes the tables that an earlier process has left. No table may be open.
func (d *Dir) Clear() error {
	if _, err := d.fs.Stat(d.path); err != nil {
		return nil // there is usually none; a table reports any other fault
	}
	if err := d.fs.RemoveAll(d.path); err != nil {
		return fmt.Errorf("remove temporary files: %w", err)
	}
	return nil
}

// Spills reports whether a collection of that many bytes belongs in a table.
func (d *Dir) Spills(memory int) bool { return d != nil && memory > d.Threshold }

// Memory returns what a collection of that many bytes takes, given that a large one is in a table.
func (d *Dir) Memory(memory int) int {
	if d.Spills(memory) {
		return d.Threshold
	}
	return memory
}
