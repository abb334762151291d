package swarm

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/ring"
)

// ledBy returns a cluster with one voter, which leads.
func ledBy(leader peer.ID) Cluster {
	return Cluster{
		Members: func() []api.RaftMember { return []api.RaftMember{{ID: leader, Voter: true}} },
		Leader:  func() (peer.ID, bool) { return leader, true },
		View:    func(peer.ID) (api.PeerView, bool) { return api.PeerView{}, false },
	}
}

// numbered returns the members m00, m01 and so on.
func numbered(n int) (known []api.Member) {
	for i := range n {
		known = append(known, api.Member{ID: peer.ID(fmt.Sprintf("m%02d", i))})
	}
	return known
}

func TestContacts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		known, led, undialable := numbered(100), true, false
		cluster := ledBy("m00")
		cluster.Leader = func() (peer.ID, bool) { return "m00", led }
		cluster.View = func(peer.ID) (api.PeerView, bool) { return api.PeerView{Undialable: undialable}, true }
		learner, voter := &topology{self: "m50", cluster: cluster}, &topology{self: "m00", cluster: cluster}
		expect := func(when string, of *topology, want int) {
			t.Helper()
			if got := of.contacts(known); len(got) != want || got[of.self] {
				t.Errorf("%s: %d contacts, want %d others", when, len(got), want)
			}
		}
		want := []peer.ID{"m00", "m47", "m48", "m49", "m51", "m52", "m53"}
		if got := slices.Sorted(maps.Keys(learner.contacts(known))); !slices.Equal(got, want) {
			t.Errorf("the contacts of a learner are %q, want %q", got, want)
		}
		expect("a voter", voter, 99)
		undialable = true
		expect("behind NAT", learner, 99)
		undialable, led = false, false
		time.Sleep(leaderlessLimit / 2)
		expect("during an election", learner, len(want))
		time.Sleep(leaderlessLimit / 2)
		expect("without a leader", learner, 99)
		led = true
		expect("with a leader again", learner, len(want))
		learner.cluster.ConnectAll = true
		expect("with cluster.connect_all", learner, 99)
	})
}

// A new member learns the voters from the leader. Behind NAT it has to find the leader itself.
func TestNewMemberLooksForTheLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		known, cluster := numbered(100), ledBy("m00")
		cluster.Members = func() []api.RaftMember { return nil }
		cluster.Leader = func() (peer.ID, bool) { return "", false }
		joiner := &topology{self: "m50", cluster: cluster}
		if got := joiner.contacts(known); len(got) != 2*ring.Reach {
			t.Errorf("%d contacts before the leader had time to dial", len(got))
		}
		if <-time.After(3 * addressInterval); !joiner.contacts(known)["m00"] {
			t.Error("the leader is no contact")
		}
	})
}

// fakeLinks is the connections of the learner m10 in a cluster of twenty.
type fakeLinks struct {
	usage
	mu                             sync.Mutex
	connected, streams, cut, downs map[peer.ID]bool
	dials                          map[peer.ID]int
}

func (f *fakeLinks) do(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fakeLinks) book() *AddressBook {
	in := func(set map[peer.ID]bool) func(peer.ID) bool {
		return func(id peer.ID) (found bool) { f.do(func() { found = set[id] }); return found }
	}
	return &AddressBook{self: "m10", links: map[peer.ID]*link{}, known: func() ([]api.Member, error) { return numbered(20), nil },
		contacts: (&topology{self: "m10", cluster: ledBy("m00")}).contacts, used: f.take,
		add: func(api.Member) {}, forget: func(peer.ID) {}, clearBackoff: func(peer.ID) {},
		liveness: responsive(), view: upIf(nobody), transfers: nobody,
		connected: in(f.connected), busy: in(f.streams), down: in(f.downs),
		hangUp: func(id peer.ID) { f.do(func() { delete(f.connected, id) }) },
		find: func(_ context.Context, m api.Member, _ []api.Member, _ int) {
			f.record(m.ID)
			f.do(func() { f.dials[m.ID]++; f.connected[m.ID] = !f.cut[m.ID] })
		}}
}

func TestConnectionsOnDemand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeLinks{connected: map[peer.ID]bool{}, streams: map[peer.ID]bool{}, cut: map[peer.ID]bool{},
			downs: map[peer.ID]bool{}, dials: map[peer.ID]int{}}
		b := f.book()
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		running.Go(func() { _ = b.Run(ctx) }) // fails only if known does
		pass := func(d time.Duration) { time.Sleep(d); synctest.Wait() }

		f.do(func() {
			f.connected["m01"], f.connected["m02"], f.connected["m03"], f.streams["m03"] = true, true, true, true
		})
		for range 10 {
			f.record("m02")
			pass(ring.IdleTimeout / 2)
		}
		if b.connected("m01") || !b.connected("m02") || !b.connected("m03") || !b.connected("m00") || len(f.dials) != 1+2*ring.Reach {
			t.Errorf("m01 is idle, m02 is called and m03 has a stream: connected %v, dialed %v", f.connected, f.dials)
		}
		if !b.Reaches("m01") {
			t.Error("a member that is dialed on demand counts as unreachable")
		}

		f.do(func() { f.cut["m01"] = true })
		f.record("m01")
		if pass(2 * addressInterval); b.Reaches("m01") {
			t.Error("a member counts as reachable after a failed dial")
		}
		f.do(func() { f.downs["m01"], f.dials["m01"] = true, 0 })
		if pass(time.Minute); f.dials["m01"] > 0 {
			t.Errorf("a member that is down was dialed %d times", f.dials["m01"])
		}
		f.do(func() { f.cut["m01"], f.downs["m01"] = false, false })
		if pass(2 * addressInterval); !b.Reaches("m01") {
			t.Error("a member counts as unreachable after its return")
		}
	})
}

// Only the peer that dialed closes a connection.
func TestOnlyTheDialerHangsUp(t *testing.T) {
	secret := newSecret()
	a, b := openHost(t, secret), openHost(t, secret)
	if err := a.Connect(t.Context(), peer.AddrInfo{ID: b.ID(), Addrs: b.Addrs()}); err != nil {
		t.Fatal(err)
	}
	if closeDialed(b, a.ID()); b.Network().Connectedness(a.ID()) != network.Connected {
		t.Error("an inbound connection was closed")
	}
	if closeDialed(a, b.ID()); a.Network().Connectedness(b.ID()) == network.Connected {
		t.Error("an outbound connection stays open")
	}
}

func TestUndialable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeNetwork{connected: map[peer.ID]bool{"a": true}, listens: map[peer.ID]string{}}
		p := s.prober(func() []peer.ID { return []peer.ID{"a"} })
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		running.Go(func() { _ = p.Run(ctx) }) // always nil
		if time.Sleep(unlocatedTTL / 2); p.Undialable("a") {
			t.Error("undialable after one attempt")
		}
		if time.Sleep(unlocatedTTL); !p.Undialable("a") {
			t.Error("not undialable after two attempts")
		}
		s.set(func() { s.listens["a"] = "/ip4/10.0.0.1/tcp/9096" })
		if time.Sleep(unlocatedTTL); p.Undialable("a") {
			t.Error("undialable after it was located")
		}
	})
}
