package deciding

import (
	"cmp"
	"context"
	"fmt"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/sharding"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// exceedsCode reports whether a minimum of copies is more than the erasure code of a pin in shards equals (INV-COPIES).
func exceedsCode(minimum int, current api.Pin) bool {
	return current.Sharding.Erasure != "" && minimum > current.Sharding.Erasure.Copies()
}

// withCodedFactors makes a request for an erasure code ask for the replicas that the code equals. Those apply if
// the pin has or gets another form.
func withCodedFactors(options api.PinOptions) api.PinOptions {
	if options.Erasure != "" {
		options.ReplicationFactorMax = max(options.ReplicationFactorMax, options.Erasure.Copies())
	}
	return options
}

// checkShardOptions checks a request for shards once it has inherited its other options.
func (c *Decider) checkShardOptions(options *api.PinOptions) error {
	return cmp.Or(sharding.CheckMembers(options.Erasure, len(c.members())), options.Validate())
}

// addedEnough answers transition.AddEnough. The old shards may only be out of reach, so each new one
// must have as many holders as a write to the pin waits for.
func (c *Decider) addedEnough(built *api.Sharding, current api.Pin) bool {
	wanted := current.WantedCopies()
	for shard, err := range c.deps.State.Shards(built.Layout) {
		if err != nil || len(shard.Allocations)+built.Erasure.Parity() < wanted {
			return false
		}
	}
	return true
}

// needsAddedShards answers transition.AddNeeded for an add of shards with the code built.
func (c *Decider) needsAddedShards(ctx context.Context, built api.Erasure, current api.Pin, awaited api.PinOptions) bool {
	wanted := current.WantedCopies()
	switch old := current.Sharding.Erasure; {
	case built != "" && built == old:
		wanted = built.Copies()
	case built != "": // a stripe is written with at least k+1 shards
		wanted = max(2, min(awaited.ReplicationFactorMin, built.Copies()))
	case current.RootOnly() && exceedsCode(awaited.ReplicationFactorMin, current):
		return true
	case old != "": // while it is readable, it is repaired
		wanted = max(1, awaited.ReplicationFactorMin)
	}
	info, err := c.deps.Statuses.Status(ctx, current.Cid, false)
	return err == nil && (info.Sharding == nil || info.Sharding.Survives+1 < wanted)
}

// shardWarning says how the form of a pin differs from what a request asked for, or returns "".
func shardWarning(asked *api.PinOptions, pin *api.Pin) string {
	switch whole := pin.Sharding == nil || pin.Sharding.State == api.ShardsJoining; {
	case whole && asked.InShards() && pin.Sharding != nil:
		return fmt.Sprintf("%s is being converted to whole copies. 'cluster-ctl pin convert' cancels that, or says why it cannot.", pin.Cid)
	case whole && asked.InShards():
		return fmt.Sprintf("%s stays in whole copies for now. 'cluster-ctl pin convert' shards it, or says why it cannot.", pin.Cid)
	case whole:
	case pin.IsEverywhere():
		return fmt.Sprintf("%s is sharded, so only its root goes on every peer, and its shards keep their replication. "+
			"'cluster-ctl pin convert --to whole' makes whole copies.", pin.Cid)
	case asked.Erasure != "" && asked.Erasure != pin.Sharding.Target().Erasure:
		return fmt.Sprintf("%s keeps its present shards for now. 'cluster-ctl pin convert' gives it erasure code %s, or says why it cannot.", pin.Cid, asked.Erasure)
	case asked.Mode != api.ModeDirect && exceedsCode(asked.ReplicationFactorMin, *pin): // a direct pin adds only holders of the root
		return fmt.Sprintf("%s has erasure code %s, and will be converted to a form that is as safe as %d replicas.",
			pin.Cid, pin.Sharding.Erasure, asked.ReplicationFactorMin)
	case pin.Sharding.Erasure != "" && pin.Sharding.Next == nil && asked.Erasure == "" && (asked.Shard || asked.ReplicationFactorMax != 0):
		return fmt.Sprintf("%s has erasure code %s, which counts as %d replicas. 'cluster-ctl pin convert' changes its form.",
			pin.Cid, pin.Sharding.Erasure, pin.Sharding.Erasure.Copies())
	case asked.InShards() && asked.ShardSize != 0 && asked.ShardSize != pin.Sharding.Target().ShardSize:
		return fmt.Sprintf("%s keeps its shards of %s.", pin.Cid, api.Bytes(pin.Sharding.ShardSize))
	}
	return ""
}

// ofWholeCopies returns the status of a pin with the holders' own reports if they are fetching whole copies from its
// shards. Users see those holders as pinned.
func (c *Decider) ofWholeCopies(ctx context.Context, pin api.Pin, status api.GlobalPinInfo) api.GlobalPinInfo {
	if !copies.In(status).Joining() {
		return status
	}
	own := c.holderStatuses(ctx, pin)
	own.Sharding = status.Sharding
	return own
}
