package cluster

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// unpin removes the statuses that match.
func (f *fakeTracker) unpin(match func(api.Cid) bool) {
	f.infosMu.Lock()
	defer f.infosMu.Unlock()
	f.infos = slices.DeleteFunc(slices.Clone(f.infos), func(info api.PinInfo) bool { return match(info.Cid) })
}

// Until the holders of a pin have hashed it, the draining peer may have its only intact copy. (INV-INTACT)
func TestDrainWaitsForPostponedUnpins(t *testing.T) {
	for _, holder := range []api.PinInfoShort{
		{Status: api.StatusPinned, Blocks: 3},
		{Status: api.StatusPinQueued, Blocks: 3, Reason: api.ReasonBadBlock},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFetchWorld(t, 3, time.Second, nil)
			f.have(0, factors(1, 1), 2)
			f.others[testPeer(2)].statusOf = func(api.Cid) (api.PinInfoShort, bool) { return holder, true }
			former := f.others[testPeer(1)]
			former.infos = []api.PinInfo{{Cid: testCid(0), PinInfoShort: api.PinInfoShort{Status: api.StatusUnpinQueued, Blocks: 3}}}
			f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true})
			defer f.lead()()
			time.Sleep(time.Minute)
			if got := f.drain(api.DrainRequest{Peer: testPeer(1)}); got.Done || len(got.Problems) != 1 || !strings.Contains(got.Problems[0].Error, "verif") {
				t.Errorf("while the holder is %s: %+v", holder.Status, got)
			}
			former.unpin(func(api.Cid) bool { return true })
			time.Sleep(time.Minute)
			if got := f.drain(api.DrainRequest{Peer: testPeer(1)}); !got.Done {
				t.Errorf("after the unpin: %+v", got)
			}
		})
	}
}
