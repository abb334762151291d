package deciding

import (
	"cmp"
	"context"
	"fmt"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/sharding"
	"github.com/holdfast-ipfs/holdfast/internal/replica/writeack"
	"github.com/holdfast-ipfs/holdfast/state"
)

// planForm returns how a request changes the form of the pin in set, or nil. next has the options that the pin
// will be placed by, in which planForm sets Shard if its holders will store only the root block.
func (c *Decider) planForm(ctx context.Context, req *api.PinRequest, set *claims.Set, next *api.PinOptions, by placer) (*state.ShardingChange, error) {
	if set.Pin.IsShard() && !req.Reallocate {
		return nil, api.Errorf(api.CodeInvalid, "%s is a shard, which takes its options from the pin that it belongs to; change that pin", req.Cid)
	}
	if set.Pin.Sharding == nil && !req.Options.InShards() && !req.Options.PinUpdate.Defined() && req.Shards == nil {
		return c.defaultForm(req, set, next, by), nil
	}
	byDefault := req.Shards != nil && !req.Options.InShards() // the add took its namespace's code, which converts no existing pin
	asked, current, baseLayout := req.Options, set.Pin, ""
	if asked.PinUpdate.Defined() && current.Revision == 0 && len(req.Allocations) == 0 && req.Shards == nil { // a new version is about as large
		base, _, err := c.updateBase(req.By.In(), asked.PinUpdate)
		if err != nil {
			return nil, err
		}
		if asked = base.Sharding.Request(asked); base.Sharding != nil {
			baseLayout = base.Sharding.Layout
		}
	}
	minimum := cmp.Or(req.Options.ReplicationFactorMin, next.ReplicationFactorMin)
	r := sharding.Request{Current: current, Built: req.Shards, Erasure: asked.Erasure, ShardSize: max(asked.ShardLimit(), sharding.MinSize(req.By)),
		Owner:    !byDefault && sharding.Owns(req.By, set.Claims) && mayRecode(req, set) && next.ReplicationFactorMin != api.Everywhere,
		Holders:  sync.OnceValue(func() api.GlobalPinInfo { return by.holders(ctx, current) }),
		Replaces: func() bool { return c.replacesLayout(ctx, req, current, minimum) }}
	var change *state.ShardingChange
	after := api.Pin{PinOptions: *next, Sharding: current.Sharding}
	if (asked.InShards() || byDefault) && req.Revision == 0 && next.Mode.MaxDepth() < 0 {
		if change = r.Change(); change != nil {
			change.To.Base = cmp.Or(baseLayout, change.To.Base)
			after.Sharding = change.To
		}
	} else if c.addsOnlyCompleteCopies(ctx, req, current, minimum) {
		next.Shard = false
		return &state.ShardingChange{To: sharding.FromWholeCopies(*current.Sharding)}, nil
	}
	if next.Shard = after.RootOnly(); next.ReplicationFactorMax > 0 {
		next.ReplicationFactorMax = max(next.ReplicationFactorMax, after.Sharding.RootHolders())
	}
	if target := after.Sharding.Target(); change != nil && target.Erasure != "" && target.Shards == 0 {
		decision, err := by.place(ctx, sharding.StripeRequest(req.Cid, *next, target.Erasure))
		return change, sharding.CheckStripe(target.Erasure, decision, err)
	}
	return change, nil
}

// addsOnlyCompleteCopies reports whether an add has written whole copies of a pin whose shards cannot supply every
// block, or whose code is too weak for the add. A lost shard cannot be repaired from those copies, because its manifest
// is lost too.
func (c *Decider) addsOnlyCompleteCopies(ctx context.Context, req *api.PinRequest, current api.Pin, minimum int) bool {
	if !current.RootOnly() || req.Revision != 0 || len(req.Allocations) == 0 || req.Written == 0 || req.Options.Mode.MaxDepth() >= 0 {
		return false
	}
	if exceedsCode(minimum, current) {
		return true
	}
	info, err := c.deps.Statuses.Status(ctx, current.Cid, false)
	return err == nil && info.Sharding != nil && info.Sharding.Survives < 0
}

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

// replacesLayout implements sharding.Request.Replaces. The old shards may only be out of reach, so each new one
// must have as many holders as a write to the pin waits for.
func (c *Decider) replacesLayout(ctx context.Context, req *api.PinRequest, current api.Pin, minimum int) bool {
	wanted := writeack.Wanted(current.PinOptions)
	for shard, err := range c.deps.State.Shards(req.Shards.Layout) {
		if err != nil || len(shard.Allocations)+req.Shards.Erasure.Parity() < wanted {
			return false
		}
	}
	switch old, built := current.Sharding.Erasure, req.Shards.Erasure; {
	case built != "" && built == old:
		wanted = built.Copies()
	case built != "": // a stripe is written with at least k+1 shards
		wanted = 2
	case current.RootOnly() && exceedsCode(minimum, current):
		return true
	case old != "": // while it is readable, it is repaired
		wanted = 1
	}
	info, err := c.deps.Statuses.Status(ctx, current.Cid, false)
	return err == nil && (info.Sharding == nil || info.Sharding.Survives+1 < wanted)
}

// shardWarning says how the form of a pin differs from what a request asked for, or returns "".
func shardWarning(asked *api.PinOptions, pin *api.Pin) string {
	switch whole := pin.Sharding == nil || pin.Sharding.State == api.ShardsJoining; {
	case whole && asked.InShards():
		return fmt.Sprintf("%s stays in whole copies. An administrator can shard it with 'cluster-ctl pin convert'.", pin.Cid)
	case whole:
	case pin.IsEverywhere():
		return fmt.Sprintf("%s is sharded, so only its root goes on every peer, and its shards keep their replication. "+
			"'cluster-ctl pin convert --to whole' makes whole copies.", pin.Cid)
	case asked.Erasure != "" && asked.Erasure != pin.Sharding.Target().Erasure:
		return fmt.Sprintf("%s keeps its present shards. 'cluster-ctl pin convert' gives it erasure code %s, or says why it cannot.", pin.Cid, asked.Erasure)
	case pin.Sharding.Erasure != "" && asked.ReplicationFactorMin > pin.Sharding.Erasure.Copies():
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
