package index

import (
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Limits of Lost.
const (
	maxLost     = 6
	maxExamined = 10_000
)

// Lost returns some shards whose holders are all down, and which may have a block: those that the index lists
// for it, or else those of the pin at root.
func (x *Index) Lost(c, root cid.Cid) (lost []api.Cid) {
	up := append(x.deps.Peers().Available(), x.deps.Self)
	examine := func(shard api.Pin) {
		if shard.IsShard() && len(lost) < maxLost && !slices.ContainsFunc(up, shard.AllocatedTo) {
			lost = append(lost, shard.Cid)
		}
	}
	_, places := x.find(c)
	for _, p := range places {
		shard, _, _ := x.deps.Pinset.Get(p.shard) // the result only adds to an error
		examine(shard)
	}
	pin, _, _ := x.deps.Pinset.Get(root)
	if len(places) > 0 || !pin.Sharding.Complete() {
		return lost
	}
	examined := 0
	for shard, err := range x.deps.Pinset.Shards(pin.Sharding.Layout) {
		if examined++; err != nil || examined > maxExamined || len(lost) == maxLost {
			break
		}
		examine(shard)
	}
	return lost
}
