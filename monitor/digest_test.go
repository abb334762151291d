package monitor

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// largeNet is a net of thirty peers whose reports drift like those of idle peers.
type largeNet struct {
	*net
	queues  map[peer.ID]uint64
	largest int  // the most peers in one digest
	earlier bool // the leader is of a release that knows no versions
}

func newLargeNet(t *testing.T) *largeNet {
	var ids []peer.ID
	for i := range 30 {
		ids = append(ids, peer.ID(fmt.Sprintf("p%02d", i)))
	}
	n := &largeNet{net: newNet(t, ids...), queues: map[peer.ID]uint64{}}
	n.leader = ids[0]
	for id, m := range n.monitors {
		m.deps.Sender = measuredSender{sender{n.net, id}, n}
		m.deps.Collect = func(context.Context) (report api.PeerReport) {
			age := time.Since(n.began)
			n.do(func() {
				report = api.PeerReport{Wall: time.Now(), PinQueue: n.queues[id], FreeBytes: 1<<40 - uint64(age.Milliseconds()),
					Workload: &api.Workload{Uptime: age, Total: api.Throughput{BytesOut: uint64(age.Milliseconds())}}}
			})
			return report
		}
	}
	return n
}

type measuredSender struct {
	sender
	large *largeNet
}

func (s measuredSender) Report(ctx context.Context, to peer.ID, report api.PeerReport) (api.Digest, error) {
	var earlier bool
	if s.n.do(func() { earlier = s.large.earlier }); earlier {
		report.Has = nil
	}
	digest, err := s.sender.Report(ctx, to, report)
	if earlier {
		digest.Version = api.ViewVersion{}
	}
	s.n.do(func() { s.large.largest = max(s.large.largest, len(digest.Peers)) })
	return digest, err
}

// expectLeadersView checks that every connected member has the leader's view, apart from drift.
func (n *largeNet) expectLeadersView(when string) {
	n.t.Helper()
	want := n.monitors[n.leader].View()
	for _, id := range n.members {
		got := n.monitors[id].View()
		if n.cut[id] {
			continue
		}
		if len(got) != len(want) {
			n.t.Fatalf("%s: %q knows %d peers, want %d", when, id, len(got), len(want))
		}
		for i, w := range want {
			g := got[i]
			one, _ := n.monitors[id].Lookup(w.Report.Peer)
			clocks := g.Report.Wall.Add(g.Silent).Sub(w.Report.Wall.Add(w.Silent)).Abs()
			if g.State != w.State || !sameReport(g.Report, w.Report) || (g.Silent-w.Silent).Abs() > 4*time.Second ||
				!w.Report.Wall.IsZero() && clocks > 0 || !reflect.DeepEqual(one, g) {
				n.t.Fatalf("%s: %q sees\n%+v, and the leader\n%+v", when, id, g, w)
			}
		}
	}
}

// The size of a digest does not grow with an idle cluster, even one with a peer that is down, and
// drift still arrives.
func TestIdleDigestsAreBounded(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n := newLargeNet(t)
		n.cut["p07"] = true
		defer n.run()()
		n.after(15 * time.Second)
		n.do(func() { n.largest = 0 })
		n.after(time.Minute)
		if n.largest != refreshedPerDigest {
			t.Errorf("an idle digest has up to %d peers, want %d", n.largest, refreshedPerDigest)
		}
		n.expectLeadersView("idle")
		for _, view := range n.monitors["p20"].View() {
			if w := view.Report.Workload; w != nil && w.Uptime < 55*time.Second {
				t.Errorf("the report of %q is from second %.0f of 75", view.Report.Peer, w.Uptime.Seconds())
			}
		}
	})
}

func TestChangesReachEveryFollower(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n, random := newLargeNet(t), rand.New(rand.NewPCG(1, 2))
		defer n.run()()
		for step := range 30 {
			settle := 13 * time.Second // until a silent peer is down and all know it
			n.do(func() {
				id := n.members[random.IntN(len(n.members))]
				switch kind := step % 6; {
				case kind == 0 && step > 0:
					n.earlier = !n.earlier
				case kind == 1 && id != n.leader:
					n.cut[id] = !n.cut[id]
				case kind == 2 && !n.cut[id]:
					n.leader = id
				case kind == 3 && n.members[0] != n.leader:
					n.members = n.members[1:]
				case kind == 4:
					clear(n.cut)
				case step > 0:
					n.queues[id]++
					settle = 4100 * time.Millisecond // one report of the peer, and one of each follower
				}
			})
			n.after(settle)
			n.expectLeadersView(fmt.Sprint("step ", step))
		}
	})
}

// Replies can cross. Changes that do not continue the follower's version must not advance it.
func TestCrossedDigests(t *testing.T) {
	m := New(Config{Self: "b"}, Deps{Leader: func() (peer.ID, bool) { return "a", true }})
	sent := time.Now()
	store := func(epoch, since, revision uint64, name string) {
		sent = sent.Add(time.Millisecond)
		m.storeDigest(api.Digest{Since: since, Version: api.ViewVersion{Epoch: epoch, Revision: revision},
			Peers: []api.PeerView{{Report: api.PeerReport{Peer: "a", Name: name}}}}, sent)
	}
	store(1, 0, 5, "first")
	store(1, 6, 7, "after a gap")
	store(3, 5, 9, "of another leader")
	if view, _ := m.Lookup("a"); view.Report.Name != "after a gap" || m.version != (api.ViewVersion{Epoch: 1, Revision: 5}) {
		t.Errorf("the view has %q at version %v", view.Report.Name, m.version)
	}
}

// A follower that sleeps between its reports still reports to a new leader at once.
func TestLeaderChangeWakesFollower(t *testing.T) {
	bubble(t, func(t *testing.T) {
		n, changed, polls := newNet(t, "a", "b", "c"), make(chan struct{}), 0
		n.leader = "a"
		n.monitors["c"].deps.LeaderChanged = func() (current <-chan struct{}) {
			n.do(func() { current, polls = changed, polls+1 })
			return current
		}
		defer n.run()()
		if n.after(20500 * time.Millisecond); polls > 25 {
			t.Errorf("the follower woke %d times for 11 reports", polls)
		}
		n.do(func() { n.leader = "b"; close(changed); changed = make(chan struct{}) })
		n.after(time.Millisecond)
		if age, _ := n.monitors["c"].Confirmed(); age > time.Millisecond {
			t.Errorf("the last answer is %s old", age)
		}
	})
}
