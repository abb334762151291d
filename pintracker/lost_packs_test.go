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
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// fakeLosses is a packloss.Source that by default takes a second for each pin. Every third pin lacks blocks until it is
// fetched a second time.
type fakeLosses struct {
	node    *fakeNode
	damaged map[cid.Cid]bool
	changed chan struct{}
	takes   time.Duration // for each pin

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
	if err := takeTime(ctx, f.takes); err != nil {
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
func (*fakeLosses) CopiesFound() <-chan struct{}   { return nil }
func (*fakeLosses) Sync(context.Context) error     { return nil }
func (*fakeLosses) Repaired() bool                 { return false }
func (*fakeLosses) Corrupt() []cid.Cid             { return nil }

func (r *rig) startWithLosses(pins int) *fakeLosses {
	f := &fakeLosses{node: r.node, takes: time.Second, searched: cid.NewSet(), damaged: map[cid.Cid]bool{}, changed: make(chan struct{}, 1)}
	for i := range pins {
		r.source.pin(nthCid(i), api.ModeRecursive, "", self)
		f.damaged[nthCid(i)] = i%3 == 0
	}
	r.node.Offer = trackerseam.NewOffer(trackerseam.Store{Losses: func() packloss.Source { return f }})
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

func isSearchAlert(c api.Condition) bool {
	return c.Name == api.AlertPinsLost && c.Subject == packloss.AlertSubject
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
		if r.node.fetches(damaged) != 1 || !slices.ContainsFunc(r.tracker.Conditions(), isSearchAlert) {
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

// whileUnconfirmed runs a test with unchecked packs, and with a loss that has not been searched.
func whileUnconfirmed(t *testing.T, pins int, test func(*testing.T, *rig, *fakeLosses)) {
	for name, begin := range map[string]func(*fakeLosses){
		"start": func(f *fakeLosses) { f.unchecked.Store(1) },
		"loss":  func(f *fakeLosses) { f.set(packloss.State{Epoch: 1}) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				r.node.fetch = func(_ context.Context, _ api.Pin, progress func(uint64, uint64)) error { progress(2, 200); return nil }
				f := r.startWithLosses(pins)
				defer r.stop()
				f.takes = time.Millisecond
				begin(f)
				test(t, r, f)
			})
		})
	}
}

// A peer says whether its list of unfinished pins can be relied on. (INV-LAST)
func TestProbeFailsWhileUnconfirmed(t *testing.T) {
	whileUnconfirmed(t, 2, func(t *testing.T, r *rig, f *fakeLosses) {
		var err error
		for _, err = range r.tracker.StatusAll(packloss.Probe()) {
			break
		}
		if api.CodeOf(err) != api.CodeUnavailable {
			t.Errorf("the probe returned %v", err)
		}
		r.all(api.StatusQuery{Filter: packloss.Probe().Filter}) // a user's query works
		f.unchecked.Store(0)
		f.set(packloss.State{})
		r.all(packloss.Probe())
	})
}

// A drain and a removal compare the blocks of incomplete copies, so a damaged one must not report all of them.
func TestDamagedPinReportsNoBlocks(t *testing.T) {
	whileUnconfirmed(t, 2, func(t *testing.T, r *rig, _ *fakeLosses) {
		damaged, intact := r.want(nthCid(0), api.StatusPinQueued), r.want(nthCid(1), api.StatusPinned)
		if damaged.Blocks > 0 || intact.Blocks == 0 {
			t.Errorf("the damaged pin has %d blocks, and the intact one %d", damaged.Blocks, intact.Blocks)
		}
	})
}

// A short list is exact, also if whole pages of it turn out not to match its filter. (INV-PINNED)
func TestShortListIsConfirmed(t *testing.T) {
	whileUnconfirmed(t, 30, func(t *testing.T, r *rig, f *fakeLosses) {
		for _, info := range r.all(api.StatusQuery{}) {
			if damaged := f.damaged[info.Cid.Cid]; damaged == (info.Status == api.StatusPinned) || damaged == (info.Error == "") {
				t.Fatalf("a pin is %s (%s); damaged: %t", info.Status, info.Error, damaged)
			}
		}
		pinned, query := 0, api.StatusQuery{Filter: api.StatusPinned, Limit: 1}
		for page := r.all(query); len(page) > 0; page = r.all(query) {
			pinned, query.After = pinned+1, page[0].Cid
		}
		if pinned != 20 {
			t.Errorf("%d pins are listed as pinned", pinned)
		}
	})
}

// A long list takes no more time than a short one, and shows no intact pin as failing.
func TestLongListKeepsIntactPins(t *testing.T) {
	whileUnconfirmed(t, store.PageSize+300, func(t *testing.T, r *rig, f *fakeLosses) {
		began := time.Now()
		all := r.all(api.StatusQuery{})
		if took := time.Since(began); took > confirmTime || len(all) != len(f.damaged) {
			t.Errorf("listing %d pins took %s", len(all), took)
		}
		for _, info := range all {
			if damaged := f.damaged[info.Cid.Cid]; !damaged && (info.Error != "" || info.Status != api.StatusPinned) {
				t.Fatalf("a pin is %s (%s); damaged: %t", info.Status, info.Error, damaged)
			}
		}
	})
}
