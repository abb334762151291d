package pintracker

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// fakeUpdater records the base size of each update.
type fakeUpdater struct {
	was []api.Amount
	do  func() // called during the update
}

func (u *fakeUpdater) FetchUpdate(ctx context.Context, _ api.Pin, was api.Amount, _ []peer.AddrInfo, progress func(blocks, bytes uint64), more func(context.Context) error) error {
	u.was = append(u.was, was)
	if err := more(ctx); err != nil {
		return err
	}
	if u.do != nil {
		u.do()
	}
	progress(was.Blocks+1, was.Bytes+1)
	return nil
}

// An updated pin fetches only the difference, provided that its base is pinned here.
func TestUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, updates := newRig(t), &fakeUpdater{}
		r.updater = updates
		r.node.fetch = func(_ context.Context, _ api.Pin, progress func(uint64, uint64)) error {
			progress(10, 1000)
			return nil
		}
		r.start()
		defer r.stop()
		update := func(from, to cid.Cid) {
			r.source.set(api.Pin{PinOptions: api.PinOptions{Mode: api.ModeRecursive, PinUpdate: api.NewCid(from)},
				Cid: api.NewCid(to), Type: api.TypeData, Allocations: []peer.ID{self}})
			settle()
		}
		first, second, third, fourth, fifth := nthCid(1), nthCid(2), nthCid(3), nthCid(4), nthCid(5)
		update(nthCid(9), first) // the base is not here
		update(first, second)
		if info := r.want(second, api.StatusPinned); info.Blocks != 11 || info.Bytes != 1001 || r.node.fetches(second) != 0 ||
			!slices.Equal(updates.was, []api.Amount{{Pins: 1, Blocks: 10, Bytes: 1000}}) {
			t.Errorf("updated from %+v, looked at as a whole %d times: %+v", updates.was, r.node.fetches(second), info)
		}

		lose := func(c cid.Cid) {
			pinned := pinnedRecords{reconciler: r.tracker.reconciler, logger: r.tracker.repoCheck.logger}
			_, since, _, err := pinned.Lookup(c.KeyString())
			if err != nil {
				t.Error(err)
			}
			if lost, err := pinned.MarkLost(c.KeyString(), since, api.Errorf(api.CodeNotFound, "a test")); err != nil || !lost {
				t.Errorf("lost: %v, %v", lost, err)
			}
		}
		updates.do = func() {
			r.tracker.workers.pause(diskFullPause) // prevents refetching meanwhile
			lose(second)
		}
		update(second, third)
		if r.want(third, api.StatusPinned); r.node.fetches(third) != 1 {
			t.Error("what the former pin turned out to lack, the new one may lack, too")
		}
		updates.do = nil
		r.tracker.workers.pause(0)
		r.source.unpin(second)
		settle()
		update(third, fourth)
		lose(fourth)
		settle()
		if r.want(fourth, api.StatusPinned); r.node.fetches(fourth) != 1 {
			t.Error("a pin that lacks something is looked at as a whole")
		}

		updates.do = func() {
			r.tracker.workers.pause(diskFullPause)
			lose(fourth)
			r.source.unpin(fourth)
			time.Sleep(time.Second) // by then its record is gone
		}
		update(fourth, fifth)
		time.Sleep(time.Minute)
		if r.want(fifth, api.StatusPinned); r.node.fetches(fifth) != 1 {
			t.Error("what the former pin turned out to lack is forgotten with it")
		}
	})
}
