package monitor

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestStablePeerIsUpSoonAfterAnOutage(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b")
		n.leader = "a"
		defer n.run()()
		n.after(time.Minute)
		for outage, want := range []api.PeerState{api.PeerUp, api.PeerDown} { // the second time it flaps
			n.do(func() { n.cut["b"] = true })
			n.after(15 * time.Second)
			n.do(func() { n.cut["b"] = false })
			n.after(1900 * time.Millisecond)
			if got := n.monitors["a"].View()[1].State; got != want {
				t.Errorf("after outage %d the peer is %s, want %s", outage, got, want)
			}
		}
	})
}
