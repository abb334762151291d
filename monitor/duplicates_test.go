package monitor

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// seesDuplicate reports whether peer id's view flags peer of as a duplicate.
func (n *net) seesDuplicate(id, of peer.ID) bool {
	return slices.ContainsFunc(n.monitors[id].View(), func(v api.PeerView) bool { return v.Report.Peer == of && !v.Twin.IsZero() })
}

// All peers learn of a duplicate identity within seconds. Both processes keep running, since
// neither is known to be the copy.
func TestDuplicateIdentity(t *testing.T) {
	for _, cloned := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := newNet(t, "a", "b", "c")
			n.do(func() { n.leader = "a" })
			defer n.run()()
			n.after(time.Minute)
			n.expectStates("a up b up c up ")
			original := n.monitors["b"]
			n.add("b")
			copied := n.monitors["b"]
			if cloned { // cloned with its memory a few seconds ago
				copied.process = original.process
				copied.seq.Store(original.seq.Load() - 3)
			}
			n.do(func() { n.monitors["b"] = original })
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- copied.Run(ctx) }()
			n.after(20 * time.Second)
			if len(ended) > 0 {
				t.Fatal("the copy has ended")
			}
			if !n.seesDuplicate("b", "b") || !n.seesDuplicate("c", "b") || n.seesDuplicate("c", "a") {
				t.Errorf("cloned %t: the duplicate is not flagged everywhere, or the wrong peer is", cloned)
			}
			stop()
			if err := <-ended; err != nil {
				t.Error(err)
			}
			n.after(duplicateAlertTTL + time.Minute)
			if n.seesDuplicate("c", "b") {
				t.Error("the duplicate flag never clears")
			}
			n.expectStates("a up b up c up ")
		})
	}
}

// A duplicate that the leader never contacts sends no reports, but its membership queries reveal
// it. A single peer that lost its leader also sends such queries.
func TestDuplicateWithoutLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNet(t, "a", "b", "c")
		n.do(func() { n.leader = "a" })
		defer n.run()()
		n.after(time.Minute)
		ask := func(id peer.ID, d time.Duration) {
			for begun := time.Now(); time.Since(begun) < d; n.after(2 * time.Second) {
				n.monitors["c"].Leaderless(id)
				n.monitors["c"].Leaderless("a stranger")
			}
		}
		ask("b", 10*time.Second)
		n.after(time.Minute)
		ask("b", 10*time.Second)
		if n.seesDuplicate("a", "b") {
			t.Error("a peer that was without a leader for a moment is taken for two")
		}
		n.do(func() { n.cut["b"] = true })
		ask("b", time.Minute)
		if n.seesDuplicate("a", "b") {
			t.Error("a peer that is cut off is taken for two")
		}
		n.do(func() { n.cut["b"] = false })
		n.after(time.Minute)
		for _, id := range []peer.ID{"b", "a"} { // a leads
			if ask(id, 30*time.Second); !n.seesDuplicate("a", id) || !n.seesDuplicate("b", id) {
				t.Errorf("%s is not flagged as a duplicate", string(id))
			}
		}
	})
}

func TestRestartIsNoDuplicate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New(Config{Self: "a"}, Deps{Leader: func() (peer.ID, bool) { return "a", true }, Members: func() []peer.ID { return []peer.ID{"a", "b"} }})
		for _, r := range []api.PeerReport{{Process: 1, Seq: 500}, {Process: 2, Seq: 1}, {Process: 1, Seq: 501}, {Process: 2, Seq: 2}, {Process: 2, Seq: 3},
			{Process: 3, Seq: 1}, {Process: 2, Seq: 4}, {Process: 3, Seq: 3}, {Process: 3, Seq: 2}, {Process: 3, Seq: 2}, {Process: 4, Seq: 1}} {
			r.Peer = "b"
			digest, err := m.Receive(context.Background(), "b", r)
			if err != nil || slices.ContainsFunc(digest.Peers, func(v api.PeerView) bool { return !v.Twin.IsZero() }) {
				t.Errorf("report %d of process %d: %+v, %v", r.Seq, r.Process, digest, err)
			}
			time.Sleep(time.Second)
		}
	})
}

// While leaders come and go, one process both reports and asks for its membership.
func TestChangingLeadersMakeNoDuplicate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNet(t, "a", "b", "c")
		n.do(func() { n.leader = "a" })
		changed := make(chan struct{})
		n.monitors["c"].deps.LeaderChanged = func() (current <-chan struct{}) {
			n.do(func() { current = changed })
			return current
		}
		defer n.run()()
		n.after(time.Minute)
		for range 30 {
			n.monitors["c"].Leaderless("b")
			n.after(2 * time.Second)
			n.do(func() { close(changed); changed = make(chan struct{}) })
		}
		if n.seesDuplicate("a", "b") {
			t.Error("the peer is taken for two")
		}
	})
}
