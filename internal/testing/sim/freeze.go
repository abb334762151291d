package sim

import (
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// probeName is in the names of the files that a peer writes to test its disks.
const probeName = "write-test"

// freezer blocks the writes of one process. A bubble's clock stops while a goroutine waits for a mutex, so
// wait must not be called under one that others need. That excludes the files of Pebble and the packs.
type freezer struct {
	thawed atomic.Pointer[chan struct{}] // nil unless frozen
}

func (f *freezer) freeze() { f.thawed.CompareAndSwap(nil, new(make(chan struct{}))) }

func (f *freezer) thaw() {
	if thawed := f.thawed.Swap(nil); thawed != nil {
		close(*thawed)
	}
}

func (f *freezer) frozen() bool { return f.thawed.Load() != nil }

// wait returns when the disks are not frozen. Like a system call, it cannot be cancelled.
func (f *freezer) wait() {
	if thawed := f.thawed.Load(); thawed != nil {
		<-*thawed
	}
}

// withProbes wraps fs so that the writes that test a disk wait.
func (f *freezer) withProbes(fs vfs.FS) vfs.FS {
	return errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if f.frozen() && op.Kind.ReadOrWrite() == errorfs.OpIsWrite && strings.Contains(op.Path, probeName) {
			f.wait()
		}
		return nil
	}))
}

// FreezeDisks blocks the running peer's writes of the Raft log, the vote, blocks, the node's pins and disk
// probes. Reads go on. It lasts until ThawDisks, Heal, Stop or Crash.
func (p *Peer) FreezeDisks() {
	if proc := p.proc.Load(); proc != nil {
		proc.disks.freeze()
	}
}

// ThawDisks lets the blocked writes go on.
func (p *Peer) ThawDisks() {
	if proc := p.proc.Load(); proc != nil {
		proc.disks.thaw()
	}
}
