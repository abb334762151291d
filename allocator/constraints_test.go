package allocator_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"pgregory.net/rapid"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
)

func TestConstraints(t *testing.T) {
	for _, test := range []struct {
		name                     string
		min, max                 int
		require, avoid, spreadBy string
		have, peers              string
		want, misplaced, unmet   string
	}{
		{name: "required", min: 2, max: 3, require: "zone=x", peers: "a@x b@x c@y d@y", want: "a b"},
		{name: "one of two values", min: 1, max: 4, require: "zone=x,zone=y", peers: "a@x b@y c@z d", want: "a b"},
		{name: "both of two tags", min: 1, max: 4, require: "zone=x,rack=1", peers: "a@x/1 b@x/2 c@y/1", want: "a"},
		{name: "avoided", min: 1, max: 4, avoid: "zone=x,rack=2", peers: "a@x b@y/1 c@y/2 d", want: "b d"},
		{name: "too few for the minimum", min: 2, max: 3, require: "zone=x", peers: "a@x b@y"},
		{name: "no other peer replaces a violating holder", min: 2, max: 3, require: "zone=x", have: "b", peers: "a@x b@y c@y", want: "a b", unmet: "b"},
		{name: "a violating holder goes once others have it", min: 1, max: 2, avoid: "zone=x", have: "a b", peers: "a@x b@y c@y", want: "a b c", misplaced: "a"},
		{name: "and when there are enough without it", min: 1, max: 2, avoid: "zone=x", have: "a b", peers: "a@x b@y", want: "a b", misplaced: "a"},
		{name: "below the minimum no holder is dropped", min: 2, max: 3, require: "zone=z", have: "a b c", peers: "a@x b@x c@x d@x", want: "a b c", unmet: "a b c"},
		{name: "respread", min: 2, max: 2, spreadBy: "rack", have: "a b", peers: "a@x/1 b@y/1 c@x/2", want: "a b c", misplaced: "a or b"},
		{name: "spread as far as can be", min: 2, max: 2, spreadBy: "rack", have: "a b", peers: "a@x/1 b@y/1 c@x/1", want: "a b"},
		{name: "the cluster-wide spread moves nothing", min: 2, max: 2, have: "a b", peers: "a@x b@x c@y", want: "a b"},
	} {
		t.Run(test.name, func(t *testing.T) {
			got, err := place(allocator.Request{Cid: testCid(1), Min: test.min, Max: test.max, Have: ids(test.have),
				Require: list(test.require), Avoid: list(test.avoid), SpreadBy: list(test.spreadBy)}, candidates(test.peers))
			if errors.Is(err, api.ErrNotEnoughPeers) != (test.want == "") {
				t.Fatalf("%+v, %v", got, err)
			}
			if !sameSet(got.Allocations, ids(test.want)) || !sameSet(got.Unmet, ids(test.unmet)) {
				t.Errorf("%+v, want %v with unmet %v", got, ids(test.want), ids(test.unmet))
			}
			if either := strings.Contains(test.misplaced, " or "); either && len(got.Misplaced) != 1 || !either && !sameSet(got.Misplaced, ids(test.misplaced)) {
				t.Errorf("misplaced %v, want %s", got.Misplaced, test.misplaced)
			}
		})
	}
}

func list(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, ",")
}

// Placement converges for any constraints: repeating it changes nothing, also after the misplaced
// holders are dropped.
func TestConstraintsConverge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := drawRequest(t)
		terms := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"zone=x", "zone=y", "rack=x", "rack=y"}), 0, 2, rapid.ID[string])
		r.Require, r.Avoid = terms.Draw(t, "require"), terms.Draw(t, "avoid")
		r.SpreadBy = rapid.SampledFrom([][]string{nil, {"rack"}, {"rack", "zone"}}).Draw(t, "spread")
		got, err := r.place()
		if err != nil {
			if api.CodeOf(err) != api.CodeNotEnoughPeers {
				t.Fatal(err)
			}
			return
		}
		r.Have = got.Allocations
		if again, err := r.place(); err != nil || !slices.Equal(again.Allocations, got.Allocations) || !sameSet(again.Misplaced, got.Misplaced) {
			t.Fatalf("repeated: %+v, %v, before %+v", again, err, got)
		}
		rest := slices.DeleteFunc(slices.Clone(got.Allocations), func(id peer.ID) bool { return slices.Contains(got.Misplaced, id) })
		if len(rest) < r.Min-leaving(r, rest) {
			t.Fatalf("%d of %d replicas are left without those misplaced", len(rest), r.Min)
		}
		r.Have = rest
		if then, err := r.place(); err != nil || !slices.Equal(then.Allocations, rest) || len(then.Misplaced) > 0 {
			t.Fatalf("without those misplaced: %+v, %v, want %v", then, err, rest)
		}
	})
}

func leaving(r request, ids []peer.ID) int {
	n := 0
	for _, c := range r.Candidates {
		if c.Leaving && slices.Contains(ids, c.ID) {
			n++
		}
	}
	return n
}

// A depth-limited pin never goes to a peer that does not support it.
func TestDepthLimitNeedsSupport(t *testing.T) {
	var all []allocator.Candidate
	for _, id := range []peer.ID{"a", "b", "c"} {
		all = append(all, allocator.Candidate{ID: id, Free: 1 << 40, Usable: true, Live: true, NoLevels: id != "c"})
	}
	peers := allocator.NewPeers(all, nil)
	c := cid.NewCidV1(cid.DagProtobuf, []byte("\x12\x02ab"))
	for _, prefer := range [][]peer.ID{nil, {"a"}} {
		got, err := peers.Place(allocator.Request{Cid: c, Min: 1, Max: 2, Levels: true, Prefer: prefer})
		if err != nil || !slices.Equal(got.Allocations, []peer.ID{"c"}) {
			t.Errorf("preferring %v it goes to %v, %v", prefer, got.Allocations, err)
		}
	}
	if got, err := peers.Place(allocator.Request{Cid: c, Min: 2, Max: 2, Levels: true}); !errors.Is(err, api.ErrNotEnoughPeers) {
		t.Errorf("two replicas go to %v, %v", got.Allocations, err)
	}
	if got, err := peers.Place(allocator.Request{Cid: c, Min: 3, Max: 3}); err != nil || len(got.Allocations) != 3 {
		t.Errorf("a whole one goes to %v, %v", got.Allocations, err)
	}
}

// A requested peer without room is never chosen by score, so it must be considered again after the peers that spread better.
func TestPreferredPeerFollowsThoseThatSpreadBetter(t *testing.T) {
	holder, preferred, other := testPeer("0"), testPeer("1"), testPeer("5")
	r := request{Request: allocator.Request{Cid: testCid(0), Min: 1, Max: 3, Bytes: 1 << 30, SpreadBy: []string{"rack"},
		Have: []peer.ID{holder}, Prefer: []peer.ID{preferred}}}
	r.Candidates = []allocator.Candidate{{ID: holder, Live: true}, {ID: preferred, Live: true, Usable: true, Free: 1 << 30},
		{ID: other, Live: true, Usable: true, Free: 2 << 30, Tags: map[string]string{"rack": "x"}}}
	if got, err := r.place(); err != nil || !sameSet(got.Allocations, []peer.ID{holder, preferred, other}) {
		t.Errorf("got %+v, %v", got, err)
	}
}
