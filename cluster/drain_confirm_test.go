package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Until the holders of a pin have hashed it, the draining peer may have its only intact copy. (INV-INTACT)
func TestDrainWaitsForPostponedUnpins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Second, nil)
		f.have(0, factors(1, 1), 2)
		former := f.others[testPeer(1)]
		former.infos = []api.PinInfo{{Cid: testCid(0), PinInfoShort: api.PinInfoShort{Status: api.StatusUnpinQueued, Error: "unpin postponed"}}}
		f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true})
		stop := f.lead()
		time.Sleep(time.Minute)
		if got := f.drain(api.DrainRequest{Peer: testPeer(1)}); got.Done || len(got.Problems) != 1 || !strings.Contains(got.Problems[0].Error, "verif") {
			t.Errorf("before the unpin: %+v", got)
		}
		stop()
		former.infos = nil
		defer f.lead()()
		time.Sleep(time.Minute)
		if got := f.drain(api.DrainRequest{Peer: testPeer(1)}); !got.Done {
			t.Errorf("after the unpin: %+v", got)
		}
	})
}
