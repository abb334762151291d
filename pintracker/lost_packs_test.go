package pintracker

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packloss"
)

// fakeLosses is a packloss.Source that takes a second for each pin. Every third pin lacks blocks until it is
// fetched a second time.
type fakeLosses struct {
	node    *fakeNode
	damaged map[cid.Cid]bool
	changed chan struct{}

	mu       sync.Mutex
	state    packloss.State
	searched *cid.Set

	unchecked atomic.Uint64
}

func (f *fakeLosses) set(state packloss.State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state = state
	signal(f.changed).wake()
}

func (f *fakeLosses) Loss() packloss.State {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state
}

func (f *fakeLosses) Complete(ctx context.Context, root cid.Cid, _ api.PinMode, _ packloss.Pace) (bool, error) {
	if err := takeTime(ctx, time.Second); err != nil {
		return false, err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.searched.Add(root)
	return !f.damaged[root] || f.node.fetches(root) > 1, nil
}

func (f *fakeLosses) Searched(packloss.State)      { f.set(packloss.State{}) }
func (f *fakeLosses) LossChanged() <-chan struct{} { return f.changed }
func (f *fakeLosses) Unchecked() uint64            { return f.unchecked.Load() }
func (*fakeLosses) Sync(context.Context) error     { return nil }
func (*fakeLosses) Repaired() bool                 { return false }
func (*fakeLosses) Corrupt() []cid.Cid             { return nil }

func (r *rig) startWithLosses(pins int) *fakeLosses {
	f := &fakeLosses{node: r.node, searched: cid.NewSet(), damaged: map[cid.Cid]bool{}, changed: make(chan struct{}, 1)}
	for i := range pins {
		r.source.pin(nthCid(i), api.ModeRecursive, "", self)
		f.damaged[nthCid(i)] = i%3 == 0
	}
	r.node.losses = f
	r.start()
	settle()
	return f
}

func (f *fakeLosses) wantRepaired(t *testing.T) {
	t.Helper()
	for c, damaged := range f.damaged {
		if got := f.node.fetches(c); got > 1 != damaged {
			t.Fatalf("a pin was fetched %d times; damaged: %t", got, damaged)
		}
	}
}

// After a crash, a search begins with the pins that it had not reached. It then repeats the others, which may
// have been complete only while the disk was back.
func TestLossSearchResumes(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		f := r.startWithLosses(300)
		damaged := f.damaged
		f.damaged = nil
		f.set(packloss.State{Epoch: 5, ID: "disk"})
		time.Sleep(400 * time.Second)
		crashed := r.fs.(*vfs.MemFS).CrashClone(vfs.CrashCloneCfg{})
		r.stop()
		r.fs, f.damaged = crashed, damaged
		f.set(packloss.State{Epoch: 1})
		r.start()
		defer r.stop()
		settle()
		f.set(packloss.State{Epoch: 2, ID: "disk"})
		time.Sleep(280 * time.Second)
		f.mu.Lock()
		reached := f.searched.Len()
		f.mu.Unlock()
		time.Sleep(time.Hour)
		if f.wantRepaired(t); f.Loss().Open() || reached != 300 {
			t.Errorf("%d pins were reached in time, and the state is %+v", reached, f.Loss())
		}
	})
}

// A large pin counts as a copy if the check of the files ends while its status is requested.
func TestStatusWhileFilesAreChecked(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		f := r.startWithLosses(2)
		defer r.stop()
		f.unchecked.Store(1)
		r.want(nthCid(0), api.StatusPinQueued)
		time.AfterFunc(confirmTime/2, func() { f.unchecked.Store(0) })
		r.want(nthCid(1), api.StatusPinned)
	})
}

// Every pin is reached although the disk returns and fails again faster than a search takes.
func TestLossSearchWithFlappingDisk(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		f := r.startWithLosses(90)
		defer r.stop()
		for epoch := range uint64(5) {
			f.set(packloss.State{Epoch: epoch + 1, ID: "disk"})
			time.Sleep(time.Minute)
			f.set(packloss.State{})
			time.Sleep(time.Minute)
		}
		f.wantRepaired(t)
	})
}

// A pin that is too large to look up during a request counts only once it is known to be complete. (INV-PINNED)
func TestUnsearchedPinIsNoCopy(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		f := r.startWithLosses(2)
		defer r.stop()
		damaged, intact := nthCid(0), nthCid(1)
		f.set(packloss.State{Epoch: 1})
		r.want(damaged, api.StatusPinQueued)
		r.want(intact, api.StatusPinQueued)
		time.Sleep(time.Minute)
		r.want(damaged, api.StatusPinQueued)
		r.want(intact, api.StatusPinned)
		f.set(packloss.State{Epoch: 2})
		r.want(intact, api.StatusPinQueued)
		if r.node.fetches(damaged) != 1 || !slices.ContainsFunc(r.tracker.Conditions(), packloss.IsAlert) {
			t.Errorf("during a stall: %d fetches, %+v", r.node.fetches(damaged), r.tracker.Conditions())
		}
		f.set(packloss.State{})
		r.want(damaged, api.StatusPinned)
	})
}

// A pin that the node was pinning when the disk failed is searched too.
func TestLossSearchWaitsForPin(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.node.pinTakes = 5 * time.Second
		f := r.startWithLosses(1)
		defer r.stop()
		f.set(packloss.State{Epoch: 1, ID: "disk"})
		time.Sleep(time.Minute)
		f.wantRepaired(t)
	})
}
