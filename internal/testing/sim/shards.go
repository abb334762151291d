package sim

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// settledShards returns all shards. It checks that builds and conversions have ended with complete layouts
// (INV-FORM), and that each shard has a pin or a lease (INV-SWEPT).
func settledShards(pinset *state.Pinset) (shards []api.Pin, _ error) {
	found := map[string]uint64{}
	for layout, err := range pinset.ShardLayouts() {
		if err != nil {
			return nil, err
		}
		some, err := settledLayout(pinset, layout)
		if err != nil {
			return nil, err
		}
		shards, found[layout] = append(shards, some...), uint64(len(some))
	}
	for pin, err := range pinset.ShardedPins() {
		if err != nil {
			return nil, err
		}
		if s := *pin.Sharding; s.State != api.ShardsStored || found[s.Layout] < max(s.Shards, 1) {
			return nil, violated("INV-FORM", "pin %s has %d shards and is %+v", pin.Cid, found[s.Layout], s)
		}
	}
	return shards, nil
}

func settledLayout(pinset *state.Pinset, layout string) (shards []api.Pin, _ error) {
	lease, err := pinset.Record(state.RecordKey{Kind: state.ShardLeaseKind, Name: layout})
	if err != nil {
		return nil, err
	}
	pin, pinned, err := pinset.PinOfLayout(layout)
	if err != nil {
		return nil, err
	}
	for shard, err := range pinset.Shards(layout) {
		switch {
		case err != nil:
			return nil, err
		case !pinned && lease.Revision == 0:
			return nil, violated("INV-SWEPT", "shard %s has neither a pin nor a lease", shard.Cid)
		case pinned && !pin.IsEverywhere() && (shard.ReplicationFactorMin != pin.ReplicationFactorMin || shard.ReplicationFactorMax != pin.ReplicationFactorMax):
			return nil, violated("INV-REPLICAS", "shard %s has other replication factors than its pin %s", shard.Cid, pin.Cid)
		}
		shards = append(shards, shard)
	}
	return shards, nil
}
