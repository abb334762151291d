package monitor

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Report reaches the leader immediately, from the leader itself and from followers.
func TestReportAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNet(t, "a", "b")
		if err := n.monitors["b"].Report(t.Context()); !errors.Is(err, api.ErrNoLeader) {
			t.Errorf("without a leader: %v", err)
		}
		n.do(func() { n.leader = "a" })
		defer n.run()()
		synctest.Wait() // the first reports have been sent
		for _, from := range []peer.ID{"a", "b"} {
			n.do(func() { n.broken[from] = "it has changed" })
			if err := n.monitors[from].Report(t.Context()); err != nil {
				t.Fatal(err)
			}
			for _, view := range n.monitors["a"].View() {
				if view.Report.Peer == from && view.Report.NodeError != "it has changed" {
					t.Errorf("the leader knows an old report of %s: %+v", from, view.Report)
				}
			}
		}
	})
}

// A new leader decides before its next poll. Peers that were silent under the old leader get a
// fresh timeout.
func TestElectedBetweenPolls(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newNet(t, "a", "b", "c")
		n.leader, n.cut["c"] = "a", true
		defer n.run()()
		n.after(30*time.Second + pollInterval/2)
		if c := n.monitors["b"].View()[2]; c.State != api.PeerDown || c.Silent < 29*time.Second {
			t.Fatalf("before the election it is %s, and silent for %s", c.State, c.Silent)
		}
		n.do(func() { n.leader = "b" })
		if c := n.monitors["b"].View()[2]; c.State != api.PeerDown || c.Silent != 0 {
			t.Errorf("after the election it is %s, and silent for %s", c.State, c.Silent)
		}
	})
}
