package allocator_test

import (
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
)

// The peer that content is added through holds it, yet does not fill up first if it receives all adds.
func TestNearKeepsPeersEven(t *testing.T) {
	const capacity, size, adds = 10_000, 1, 6_000
	all := candidates("a b c d")
	for i := range all {
		all[i].Free = capacity
	}
	penalty, held := all[0].ID, 0
	for n := range adds {
		decision, err := allocator.NewPeers(all, nil).Place(allocator.Request{Cid: testCid(n), Min: 2, Max: 2, Near: penalty})
		if err != nil {
			t.Fatal(err)
		}
		for i := range all {
			if slices.Contains(decision.Allocations, all[i].ID) {
				all[i].Free, all[i].Used = all[i].Free-size, all[i].Used+size
			}
		}
		if slices.Contains(decision.Allocations, penalty) {
			held++
		}
		if n == 20 && held < n {
			t.Errorf("of the first %d the peer at hand holds %d", n+1, held)
		}
	}
	for _, c := range all {
		if mean := uint64(2 * adds * size / len(all)); c.Used > mean+capacity/50 || c.Used+capacity/50 < mean {
			t.Errorf("peer %s has %d, on average they have %d", c.ID, c.Used, mean)
		}
	}
}

// Prefer takes precedence over Near, and an ineligible Near peer is skipped.
func TestPreferOverridesNear(t *testing.T) {
	for _, test := range []struct {
		peers  string
		prefer []peer.ID
		want   bool
	}{
		{"a b c d", nil, true},
		{"a b c d", []peer.ID{testPeer("b"), testPeer("c")}, false},
		{"a:x b c d", nil, false},
		{"a:f b c d", nil, false},
	} {
		for n := range 20 {
			decision, err := allocator.NewPeers(candidates(test.peers), nil).Place(
				allocator.Request{Cid: testCid(n), Min: 2, Max: 2, Near: testPeer("a"), Prefer: test.prefer})
			if err != nil || slices.Contains(decision.Allocations, testPeer("a")) != test.want {
				t.Errorf("%s, preferring %v: %v, %v", test.peers, test.prefer, decision.Allocations, err)
			}
		}
	}
	small, held := candidates("a b c d"), 0
	small[0].Free /= 100
	for n := range 100 {
		decision, err := allocator.NewPeers(small, nil).Place(allocator.Request{Cid: testCid(n), Min: 2, Max: 2, Near: testPeer("a")})
		if err != nil {
			t.Fatal(err)
		}
		if slices.Contains(decision.Allocations, testPeer("a")) {
			held++
		}
	}
	if held > 10 {
		t.Errorf("a peer with 1%% of the others' space holds %d of its 100 adds", held)
	}
}
