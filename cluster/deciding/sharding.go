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
	if set.Pin.Sharding == nil && !req.Options.Shard && !req.Options.PinUpdate.Defined() {
		return nil, nil
	}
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
	r := sharding.Request{Current: current, Built: req.Shards, ShardSize: max(asked.ShardLimit(), sharding.MinSize(req.By)),
		Owner:    sharding.Owns(req.By, set.Claims) && next.ReplicationFactorMin != api.Everywhere,
		Holders:  sync.OnceValue(func() api.GlobalPinInfo { return by.holders(ctx, current) }),
		Replaces: func() bool { return c.replacesLayout(ctx, req, current) }}
	var change *state.ShardingChange
	after := api.Pin{PinOptions: *next, Sharding: current.Sharding}
	if asked.Shard && req.Revision == 0 && next.Mode.MaxDepth() < 0 {
		if change = r.Change(); change != nil {
			change.To.Base = cmp.Or(baseLayout, change.To.Base)
			after.Sharding = change.To
		}
	}
	next.Shard = after.RootOnly()
	return change, nil
}

// replacesLayout implements sharding.Request.Replaces. The old shards may only be out of reach, so each new one
// must have as many holders as a write to the pin waits for.
func (c *Decider) replacesLayout(ctx context.Context, req *api.PinRequest, current api.Pin) bool {
	wanted := writeack.Wanted(current.PinOptions)
	for shard, err := range c.deps.State.Shards(req.Shards.Layout) {
		if err != nil || len(shard.Allocations) < wanted {
			return false
		}
	}
	info, err := c.deps.Statuses.Status(ctx, current.Cid, false)
	return err == nil && (info.Sharding == nil || info.Sharding.Survives+1 < wanted)
}

// shardWarning says how the form of a pin differs from what a request asked for, or returns "".
func shardWarning(asked *api.PinOptions, pin *api.Pin) string {
	switch whole := pin.Sharding == nil || pin.Sharding.State == api.ShardsJoining; {
	case whole && asked.Shard:
		return fmt.Sprintf("%s stays in whole copies. An administrator can shard it with 'cluster-ctl pin convert'.", pin.Cid)
	case whole:
	case pin.IsEverywhere():
		return fmt.Sprintf("%s is sharded, so only its root goes on every peer, and its shards keep their replication. "+
			"'cluster-ctl pin convert --to whole' makes whole copies.", pin.Cid)
	case asked.Shard && asked.ShardSize != 0 && asked.ShardSize != pin.Sharding.ShardSize:
		return fmt.Sprintf("%s keeps its shards of %s.", pin.Cid, api.Bytes(pin.Sharding.ShardSize))
	}
	return ""
}
