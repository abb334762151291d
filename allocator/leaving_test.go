package allocator_test

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/allocator"
)

// A holder that failed storage proofs stays allocated but does not count.
func TestDoubted(t *testing.T) {
	for _, test := range []struct {
		name              string
		min, max          int
		have, doubted     string
		peers, want, also string // also: the preferred peers
	}{
		{name: "another comes beside it", min: 1, max: 2, have: "a b", doubted: "b", peers: "a b c", want: "a b c"},
		{name: "with enough others no peer is added", min: 1, max: 2, have: "a b c", doubted: "b", peers: "a b c d", want: "a b c"},
		{name: "without others it counts for the minimum", min: 2, max: 2, have: "a b", doubted: "b", peers: "a b", want: "a b"},
		{name: "also when all are doubted", min: 2, max: 2, have: "a b", doubted: "a b", peers: "a b", want: "a b"},
		{name: "a violating peer is not chosen even if preferred", min: 1, max: 2, have: "a b", doubted: "b", also: "b", peers: "a b c", want: "a b c"},
	} {
		t.Run(test.name, func(t *testing.T) {
			got, err := place(allocator.Request{Cid: testCid(1), Min: test.min, Max: test.max, Have: ids(test.have), Doubted: ids(test.doubted), Prefer: ids(test.also)}, candidates(test.peers))
			if err != nil || !sameSet(got.Allocations, ids(test.want)) || len(got.Dropped)+len(got.Misplaced) > 0 {
				t.Errorf("%+v, %v, want %v", got, err, ids(test.want))
			}
		})
	}
}
