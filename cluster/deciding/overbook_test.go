package deciding

import (
	"slices"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
)

// Peer c has the space only if its queued pins need none.
func TestOverbook(t *testing.T) {
	for name, test := range map[string]struct {
		min, max             int
		peers, sibling, want []peer.ID
	}{
		"a peer with space comes first": {min: 2, max: 2, peers: []peer.ID{"a", "b", "c"}, want: []peer.ID{"a", "b"}},
		"it is used for the minimum":    {min: 2, max: 3, peers: []peer.ID{"a", "c"}, want: []peer.ID{"a", "c"}},
		"but not above it":              {min: 1, max: 2, peers: []peer.ID{"a", "c"}, want: []peer.ID{"a"}},
		"nor beside a sibling":          {min: 2, max: 2, peers: []peer.ID{"a", "c"}, sibling: []peer.ID{"c"}},
	} {
		var all []allocator.Candidate
		for _, id := range test.peers {
			all = append(all, allocator.Candidate{ID: id, Free: 20 << 20, Usable: true, Live: true})
		}
		all[len(all)-1].Coming = 1 << 30
		request := allocator.Request{Cid: blocks.NewBlock(nil).Cid(), Min: test.min, Max: test.max, Bytes: 6 << 20}
		if test.sibling != nil {
			request.Siblings = append(request.Siblings, test.sibling)
		}
		got, err := new(Decider).placeOn(allocator.NewPeers(all, nil), request)
		if slices.Sort(got.Allocations); (err != nil) != (test.want == nil) || !slices.Equal(got.Allocations, test.want) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}
