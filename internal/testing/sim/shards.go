package sim

import (
	"errors"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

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
		if s := *pin.Sharding; s.State != api.ShardsStored || s.Next != nil || found[s.Layout] < max(s.Shards, 1) {
			return nil, violated("INV-FORM", "pin %s has %d shards and is %+v", pin.Cid, found[s.Layout], s)
		}
		if floor := pin.Sharding.RootHolders(); !pin.IsEverywhere() && pin.ReplicationFactorMax < floor {
			return nil, violated("INV-REPLICAS", "the root of %s may have %d holders, and its code needs %d", pin.Cid, pin.ReplicationFactorMax, floor)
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
		case pinned && layout == pin.Sharding.Layout && codeOf(shard) != pin.Sharding.Erasure:
			return nil, violated("INV-FORM", "shard %s has the code %q, and its pin is %+v", shard.Cid, codeOf(shard), pin.Sharding)
		case shard.Stripe == nil && pinned && !pin.IsEverywhere() && (shard.ReplicationFactorMin != pin.ReplicationFactorMin || shard.ReplicationFactorMax != pin.ReplicationFactorMax):
			return nil, violated("INV-REPLICAS", "shard %s has other replication factors than its pin %s", shard.Cid, pin.Cid)
		}
		shards = append(shards, shard)
	}
	return shards, errors.Join(checkStripes(shards), checkApart(shards))
}

func codeOf(shard api.Pin) api.Erasure {
	if shard.Stripe == nil {
		return ""
	}
	return shard.Stripe.Erasure
}

// stripesOf groups the erasure-coded shards by the first shard of their stripe.
func stripesOf(shards []api.Pin) map[api.Cid][]api.Pin {
	stripes := map[api.Cid][]api.Pin{}
	for _, shard := range shards {
		if s := shard.Stripe; s != nil {
			stripes[s.Shards[0]] = append(stripes[s.Shards[0]], shard)
		}
	}
	return stripes
}

// checkStripes checks that each stripe has all its shards, and that each of them asks for one copy.
func checkStripes(shards []api.Pin) error {
	for first, stripe := range stripesOf(shards) {
		for _, shard := range stripe {
			if len(stripe) != codeOf(shard).Width() {
				return violated("INV-FORM", "the %s stripe of %s has %d shards", codeOf(shard), first, len(stripe))
			}
			if shard.ReplicationFactorMin != 1 || shard.ReplicationFactorMax != 1 {
				return violated("INV-REPLICAS", "shard %s of a stripe asks for %d to %d copies", shard.Cid, shard.ReplicationFactorMin, shard.ReplicationFactorMax)
			}
		}
	}
	return nil
}

// checkApart checks INV-STRIPE: no peer is allocated two shards of a stripe.
func checkApart(shards []api.Pin) error {
	for first, stripe := range stripesOf(shards) {
		taken := map[peer.ID]bool{}
		for _, shard := range stripe {
			for _, id := range shard.Allocations {
				if taken[id] {
					return violated("INV-STRIPE", "%s is allocated two shards of the stripe of %s", id, first)
				}
				taken[id] = true
			}
		}
	}
	return nil
}

// lacksSpare reports whether pin is a shard that cannot be repaired, because each member has another of its stripe.
func lacksSpare(pin api.Pin, shards []api.Pin, members []*Peer) bool {
	return pin.Stripe != nil && !slices.ContainsFunc(members, func(p *Peer) bool {
		return !slices.ContainsFunc(shards, func(other api.Pin) bool {
			return other.Cid != pin.Cid && other.AllocatedTo(p.ID) && slices.Contains(pin.Stripe.Shards, other.Cid)
		})
	})
}
