package allocator_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
)

// Each request has an affinity for a and b.
func TestAffinity(t *testing.T) {
	list := func(names string) (ids []peer.ID) {
		for name := range strings.FieldsSeq(names) {
			ids = append(ids, testPeer(name))
		}
		return ids
	}
	for name, test := range map[string]struct {
		peers, want string
		request     allocator.Request
	}{
		"before the score":        {peers: "a@1 b@2 c@1 d@2 e@3", want: "a b"},
		"after the spread":        {peers: "a@1 b@1 c@1 d@2", want: "a d"},
		"once all zones have one": {peers: "a@1 b@1 c@1 d@2", want: "a d b"},
		"down and full":           {peers: "a:d b:f c", want: "c"},
		"draining and removed":    {peers: "a:l c", want: "c"},
		"maintenance":             {peers: "a b c", want: "b c"},
		"too little space":        {"a:n b c", "b c", allocator.Request{Bytes: 1 << 30}},
		"tags":                    {"a@1 b@2 c@2", "b c", allocator.Request{Avoid: []string{"zone=1"}}},
		"the pin's spread":        {"a@1/x b@2/x c@1/y", "a c", allocator.Request{SpreadBy: []string{"rack"}}},
		"user allocations":        {"a b c d", "c a", allocator.Request{Prefer: list("c")}},
		"current holders":         {"a b c d", "c d", allocator.Request{Have: list("c d")}},
		"before Near":             {"a b c d e", "a b c", allocator.Request{Near: testPeer("c")}},
		"Near keeps the spread":   {"a@1 c@1 d@2", "a d", allocator.Request{Near: testPeer("c")}},
	} {
		all, r, want := candidates(test.peers), test.request, list(test.want)
		all[0].Resting = name == "maintenance"
		for n := range 20 {
			r.Cid, r.Min, r.Max, r.Affinity = testCid(n), 1, len(want), list("a b")
			if got, err := allocator.NewPeers(all, []string{"zone"}).Place(r); err != nil || !slices.Equal(got.Allocations, want) {
				t.Fatalf("%s: got %v, want %v: %v", name, got.Allocations, want, err)
			}
		}
	}
}
