package dag

import (
	"fmt"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

// Beyond its limit an estimate stays close, and still counts a repeated leaf once.
func TestEstimateSamplesManyLeaves(t *testing.T) {
	const leaves, size = 20_000, 1000
	e := new(Walk).EstimateLeaves(func(c cid.Cid) (int, bool) { return size, c.Hash()[2]%2 == 0 })
	e.limit = 4000
	for i := range 2 * leaves {
		c, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.SHA2_256}.Sum(fmt.Append(nil, i%leaves))
		if err != nil {
			t.Fatal(err)
		}
		e.count(branch{cid: c, total: size})
	}
	near := func(got, want uint64) bool { return got > want*9/10 && got < want*11/10 }
	if total, missing := e.Bytes(); !near(total, leaves*size) || !near(missing, leaves*size/2) || len(e.sample) > e.limit {
		t.Errorf("%d bytes, %d missing, from %d leaves", total, missing, len(e.sample))
	}
}
