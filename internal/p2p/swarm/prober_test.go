package swarm

import (
	"context"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

// fakeNetwork is the members as one peer sees them.
type fakeNetwork struct {
	mu        sync.Mutex
	connected map[peer.ID]bool
	listens   map[peer.ID]string // empty if it cannot be located
	refuses   map[string]bool    // addresses that refuse connections
}

func (s *fakeNetwork) set(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *fakeNetwork) prober(watched func() []peer.ID) *Prober {
	return &Prober{watched: watched, targets: map[peer.ID]*target{}, locating: make(chan struct{}, 1),
		connected: func(id peer.ID) bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.connected[id]
		},
		locate: func(_ context.Context, id peer.ID) multiaddr.Multiaddr {
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.listens[id] == "" {
				return nil
			}
			return multiaddr.StringCast(s.listens[id])
		},
		refuses: func(_ context.Context, at multiaddr.Multiaddr) bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.refuses[at.String()]
		}}
}

// A member counts as exited only if it was located, is disconnected, and its address refuses.
func TestProber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const first, second = "/ip4/10.0.0.1/tcp/9096", "/ip4/10.0.0.2/tcp/9096"
		s := &fakeNetwork{connected: map[peer.ID]bool{"met": true, "hidden": true}, listens: map[peer.ID]string{"met": first}, refuses: map[string]bool{}}
		watched := []peer.ID{"met", "hidden", "never seen"}
		v := s.prober(func() []peer.ID {
			s.mu.Lock()
			defer s.mu.Unlock()
			return watched
		})
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = v.Run(ctx) }) // always nil
		expect := func(when string, after, least, most time.Duration) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			if got := v.RefusedFor("met"); got < least || got > most {
				t.Errorf("%s: no process for %s, it should be %s to %s", when, got, least, most)
			}
			for _, id := range watched[1:] {
				if got := v.RefusedFor(id); got != 0 {
					t.Errorf("%s: %s is said to have no process for %s", when, id, got)
				}
			}
		}
		expect("connected", time.Minute, 0, 0)
		s.set(func() { s.connected["met"], s.connected["hidden"], s.refuses[second] = false, false, true })
		expect("cut off, or slow", time.Minute, 0, 0)
		s.set(func() { s.refuses[first] = true })
		expect("gone", 3*time.Second, 2250*time.Millisecond, 3*time.Second)
		s.set(func() { s.refuses[first] = false })
		expect("it listens again", time.Second, 0, 0)
		s.set(func() { s.refuses[first] = true })
		expect("gone again", 3*time.Second, 2250*time.Millisecond, 3*time.Second)
		s.set(func() { s.connected["met"], s.listens["met"], s.refuses[second] = true, second, false })
		expect("back elsewhere", time.Second, 0, 0)
		s.set(func() { s.connected["met"] = false })
		expect("cut off there", time.Minute, 0, 0)
		s.set(func() { s.refuses[second] = true })
		expect("gone from there", time.Hour, time.Minute, time.Hour)
		s.set(func() { watched = watched[1:] })
		expect("of no interest", time.Second, 0, 0)
		stop()
		running.Wait()
	})
}

// Time in which the prober was suspended does not count.
func TestSuspendedProber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeNetwork{connected: map[peer.ID]bool{"a": true}, listens: map[peer.ID]string{"a": "/ip4/10.0.0.1/tcp/9096"}, refuses: map[string]bool{"/ip4/10.0.0.1/tcp/9096": true}}
		v := s.prober(nil)
		v.retain([]peer.ID{"a"})
		look := func(connected bool) {
			if taken := v.claim("a", connected); taken != nil {
				v.probe(t.Context(), "a", taken, connected)
			}
		}
		look(true)
		s.set(func() { s.connected["a"] = false })
		look(false)
		time.Sleep(time.Hour)
		look(false)
		if got := v.RefusedFor("a"); got != 2*probeInterval {
			t.Errorf("after two looks: %s", got)
		}
	})
}

// With real sockets, a peer is located whichever side dialed, and refuses once its host is closed.
func TestLocateAndRefuse(t *testing.T) {
	secret := newSecret()
	h := openHost(t, secret)
	dialled, dialler := openHost(t, secret), openHost(t, secret)
	connect := func(from, to host.Host) {
		t.Helper()
		if err := from.Connect(t.Context(), peer.AddrInfo{ID: to.ID(), Addrs: to.Addrs()}); err != nil {
			t.Fatal(err)
		}
	}
	connect(h, dialled)
	connect(dialler, h)
	nowhere := multiaddr.StringCast("/ip4/127.0.0.1/tcp/1")
	trust := NewTrust(h.ID(), record{{ID: dialler.ID(), Addresses: append([]multiaddr.Multiaddr{nowhere, h.Addrs()[0]}, dialler.Addrs()...)}}, nil,
		func(peer.ID) netip.Prefix { return netip.Prefix{} })
	for name, other := range map[string]host.Host{"we dialled it": dialled, "it dialled us": dialler} {
		at := locate(t.Context(), h, trust, other.ID())
		if at == nil || !at.Equal(other.Addrs()[0]) {
			t.Fatalf("%s: met at %v, it listens at %v", name, at, other.Addrs())
		}
		if refuses(t.Context(), at) {
			t.Errorf("%s: it refuses while it listens", name)
		}
		if err := other.Close(); err != nil {
			t.Fatal(err)
		}
		if !refuses(t.Context(), at) {
			t.Errorf("%s: it does not refuse when it is gone", name)
		}
	}
	if refuses(t.Context(), multiaddr.StringCast("/dns4/nobody.invalid/tcp/1")) {
		t.Error("an unknown name refuses")
	}
	if at := locate(t.Context(), h, NewTrust(h.ID(), record{{ID: "x", Addresses: []multiaddr.Multiaddr{nowhere}}}, nil, nil), "x"); at != nil {
		t.Errorf("nobody was met at %s", at)
	}
}
