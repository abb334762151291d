package monitor

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestDistanceIsNoClockSkew(t *testing.T) {
	const roundTrip = 80 * time.Millisecond
	for _, ahead := range []time.Duration{0, time.Second, -10 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			n := newNet(t, "a", "b")
			n.leader = "a"
			leader := n.monitors["a"]
			leader.deps.Health.Peers.UseRoundTrips(func(peer.ID) time.Duration { return roundTrip })
			report := api.PeerReport{Peer: "b", Seq: 1, Wall: time.Now().Add(ahead)}
			time.Sleep(roundTrip / 2)
			if _, err := leader.Receive(t.Context(), "b", report); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if view, _ := leader.Lookup("b"); view.Skew != ahead {
				t.Errorf("a clock that is %s ahead has a skew of %s", ahead, view.Skew)
			}
		})
	}
}
