package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A pin must not move back and forth between its holders and the only peer that would spread it better.
func TestSpreadSkipsAPeerThatDeclined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 3, time.Minute, nil)
		f.have(0, api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2}, 0, 1)
		f.tag("hdd", "hdd", "ssd")
		moves := func() bool {
			pin := f.get(testCid(0))
			pin.SpreadBy = []string{"disk"}
			decision, err := f.cluster.leader.Consider()(pin)
			return err == nil && len(decision.Added) > 0
		}
		before := moves()
		if err := f.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(0), Peer: testPeer(2), Reason: "full", Bytes: 100}); err != nil {
			t.Fatal(err)
		}
		after := moves()
		if time.Sleep(time.Hour); !before || after || !moves() {
			t.Errorf("it moves before the decline: %t, after it: %t, an hour later: %t", before, after, moves())
		}
	})
}
