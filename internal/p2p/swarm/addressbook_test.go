package swarm

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Dead members do not delay connecting to a live one, and no member is dialed twice at once.
func TestDeadMembersCauseNoDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		known := []api.Member{{ID: "self"}}
		for i := range 10 {
			known = append(known, api.Member{ID: peer.ID(fmt.Sprint("dead", i))})
		}
		known = append(known, api.Member{ID: "alive"})
		var mu sync.Mutex
		up, connected, dialled := true, map[peer.ID]bool{}, map[peer.ID]int{}
		b := &AddressBook{self: "self", links: map[peer.ID]*link{}, add: func(api.Member) {}, forget: func(peer.ID) {},
			contacts: (&topology{self: "self", cluster: ledBy("self")}).contacts, used: new(usage).take, clearBackoff: func(peer.ID) {},
			liveness: responsive(), view: upIf(nobody), transfers: nobody,
			known: func() ([]api.Member, error) { return known, nil },
			connected: func(id peer.ID) bool {
				mu.Lock()
				defer mu.Unlock()
				return connected[id]
			},
			find: func(ctx context.Context, m api.Member, _ []api.Member, _ int) {
				mu.Lock()
				if dialled[m.ID]++; dialled[m.ID] > 1 || m.ID == "self" {
					t.Errorf("%s is dialled %d times at once", m.ID, dialled[m.ID])
				}
				alive := m.ID == "alive" && up
				connected[m.ID] = alive
				mu.Unlock()
				if !alive {
					backoff.Sleep(ctx, 2*dialTimeout)
				}
				mu.Lock()
				defer mu.Unlock()
				dialled[m.ID]--
			}}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- b.Run(ctx) }()
		synctest.Wait()
		if !b.connected("alive") {
			t.Error("not connected at once")
		}
		mu.Lock()
		up, connected["alive"] = false, false
		mu.Unlock()
		time.Sleep(time.Minute)
		mu.Lock()
		up = true
		mu.Unlock()
		time.Sleep(2*dialTimeout + addressInterval)
		synctest.Wait()
		if !b.connected("alive") {
			t.Error("not connected again")
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// Members reconnect immediately after a long partition.
func TestLongPartitionIsForgotten(t *testing.T) {
	secret := newSecret()
	a, b := openHost(t, secret), openHost(t, secret)
	book := NewAddressBook(&Trust{}, a, NewGater(), nil, Cluster{})
	book.add(api.Member{ID: b.ID(), Addresses: b.Addrs()})
	for range 20 { // failed dials
		a.Network().(*swarm.Swarm).Backoff().AddBackoff(b.ID(), b.Addrs()[0])
	}
	if book.find(t.Context(), api.Member{ID: b.ID()}, nil, 0); !book.connected(b.ID()) {
		t.Error("not connected")
	}
}
