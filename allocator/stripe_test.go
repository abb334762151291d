package allocator_test

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
)

func zoned(text string) *allocator.Peers {
	return allocator.NewPeers(candidates(text), []string{"zone"})
}

func TestStripeSpreadsEvenly(t *testing.T) {
	for text, want := range map[string]map[string]int{
		"a@x b@x c@x d@y e@y f@y g@z h@z i@z": {"x": 2, "y": 2, "z": 2},
		"a@x b@x c@x d@x e@x f@y g@y h@z i@z": {"x": 2, "y": 2, "z": 2},
		"a@x b@x c@x d@x e@x f@y g@y h@z":     {"x": 3, "y": 2, "z": 1},
	} {
		peers := zoned(text)
		for n := range 60 {
			decision, err := peers.Place(allocator.Request{Cid: testCid(n), Min: 6, Max: 6, Near: testPeer("b"), Affinity: ids("a b c d e")[:n%6]})
			got := map[string]int{}
			for _, c := range peers.Candidates() {
				if slices.Contains(decision.Allocations, c.ID) {
					got[c.Tags["zone"]]++
				}
			}
			if err != nil || !maps.Equal(got, want) {
				t.Fatalf("%s, stripe %d: %v, %v", text, n, got, err)
			}
		}
	}
}

func shardRequest(n int, have, siblings string) allocator.Request {
	r := allocator.Request{Cid: testCid(n), Min: 1, Max: 1, Have: ids(have)}
	for holders := range strings.SplitSeq(siblings, ",") {
		r.Siblings = append(r.Siblings, ids(holders))
	}
	r.Prefer, r.Affinity = r.Siblings[0], r.Siblings[0]
	return r
}

func TestShardIsPlacedByItsSiblings(t *testing.T) {
	for _, c := range []struct{ name, peers, have, siblings, want, misplaced string }{
		{"the empty zone", "a:d@x b@y c@z d@x e@y f@z", "a", "b,c", "a d", ""},
		{"a crowded zone", "a:d@x b@y c@z e@y", "a", "b,c", "a e", ""},
		{"no spare peer", "a:d b c d", "a", "b,c d", "", ""},
		{"a sibling counts where it goes", "a:d@x b@y c@z d@x e@y f@x", "a", "b d,c", "a e", ""},
		{"spreads again", "a@y b@y c@z d@x", "a", "b,c", "a d", "a"},
		{"stays while a sibling is away", "a@y b@y c:x@z d@x", "a", "b,c", "a", ""},
		{"stays while a sibling moves", "a@y b@y c@z d@x e@z", "a", "b,c e", "a", ""},
		{"stays among equals", "a@x b@y c@z d@x", "a", "b,c", "a", ""},
		{"finishes a move", "a@x b@y c@z d@x", "a d", "b,c", "a d", "a"},
	} {
		for n := range 20 {
			got, err := zoned(c.peers).Place(shardRequest(n, c.have, c.siblings))
			if !slices.Equal(got.Allocations, ids(c.want)) || !slices.Equal(got.Misplaced, ids(c.misplaced)) ||
				errors.Is(err, api.ErrNotEnoughPeers) != (c.want == "") {
				t.Fatalf("INV-STRIPE: %s: %+v, %v", c.name, got, err)
			}
		}
	}
}

func TestRebalanceKeepsTheSpreadOfAStripe(t *testing.T) {
	for text, want := range map[string]peer.ID{
		"a@x b@y c@z d@y e@x":   testPeer("e"),
		"a@x b@y c@z d@y":       "",
		"a b c":                 "",
		"a@x b:d@y c@z d@y e@x": "",
	} {
		all := candidates(text)
		all[0].Used = 1 << 40
		if to, _ := allocator.NewBalance(allocator.NewPeers(all, []string{"zone"})).Give(shardRequest(0, "a", "b,c"), all[0].ID, 1000); to != want {
			t.Errorf("%s: moved to %q, want %q", text, to, want)
		}
	}
}
