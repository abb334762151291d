package sharding

import (
	"cmp"
	"context"
	"sync"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func isWhole(pin api.Pin) bool { return pin.Sharding == nil || pin.Sharding.State == api.ShardsJoining }

// toShards returns the command that starts a conversion to shards, or nil. owner is as in Request, and size may be 0.
func (l *Leader) toShards(ctx context.Context, set claims.Set, owner bool, size uint64, code api.Erasure) (agreement.Command, error) {
	pin := set.Pin
	switch {
	case pin.Sharding != nil && !owner:
		return nil, nil
	case pin.Sharding != nil && code != pin.Sharding.Target().Erasure:
		return l.toCode(pin, *newLayout(cmp.Or(size, max(pin.Sharding.ShardSize, MinSize(caller.Of(ctx)))), code))
	case pin.Sharding != nil && size != 0 && size != pin.Sharding.Target().ShardSize:
		return nil, api.Errorf(api.CodeConflict, "%s already has shards of %s; for another size, convert it to whole copies first",
			pin.Cid, api.Bytes(pin.Sharding.Target().ShardSize))
	}
	status := sync.OnceValue(func() api.GlobalPinInfo { return l.statusOf(ctx, pin).Info() })
	if owner && code != "" && pin.Sharding.Complete() && isWhole(pin) && copies.In(status()).Possible() == 0 {
		if cmd, err := l.keepStripes(ctx, set); cmd != nil || err != nil {
			return cmd, err
		}
	}
	if change := (Request{Current: pin, Holders: status, Owner: owner, ShardSize: cmp.Or(size, api.DefaultShardSize), Erasure: code}).Change(); change != nil {
		return l.withSharding(pin, change.To), nil
	}
	return nil, nil
}

// keepStripes cancels a conversion that has made no whole copy yet, even if the stripes are degraded. It returns nil
// if they are unreadable.
func (l *Leader) keepStripes(ctx context.Context, set claims.Set) (agreement.Command, error) {
	pin := set.Pin
	readable, _, err := l.everyStripe(ctx, *pin.Sharding, func(s copies.Stripe) bool { return s.Survives() >= 0 })
	if !readable {
		return nil, err
	}
	to := inState(*pin.Sharding, api.ShardsStored)
	return l.withSharding(l.withRootHolders(set, to), to), nil
}

func (l *Leader) toCode(pin api.Pin, layout api.Sharding) (agreement.Command, error) {
	to := recode(*pin.Sharding, layout)
	if to == nil {
		return nil, api.Errorf(api.CodeConflict, "%s is still %s; wait until that has ended, and convert it then", pin.Cid, copies.DescribeSharding(pin.Sharding))
	}
	return l.withSharding(pin, to), nil
}

// toWhole returns the command that starts a conversion to whole copies, or nil if there is nothing to convert.
func (l *Leader) toWhole(ctx context.Context, set claims.Set) (agreement.Command, error) {
	pin := set.Pin
	pin.ReplicationFactorMax = l.ownMaximum(set, api.FormWhole)
	switch {
	case isWhole(pin):
		return nil, nil
	case pin.Sharding.Shards == 0:
		needsBase := pin.Sharding.Base != "" && (pin.RootOnly() || !l.statusOf(ctx, pin).MinimumReached())
		if some, err := l.hasShards(pin.Sharding.Layout); err != nil || needsBase || pin.RootOnly() && some {
			return nil, cmp.Or[error](err, api.Errorf(api.CodeConflict,
				"the shards of %s are still being built, and may have the only copy of their blocks; wait until it is pinned, or unpin it", pin.Cid))
		}
		return l.withSharding(pin, nil), nil
	case pin.RootOnly() && !pin.IsEverywhere(): // its holders were not chosen for their space
		candidates, _ := l.Pins.Look(nil)
		request := requestFor(pin.Cid.Cid, pin.PinOptions)
		request.Bytes, request.Affinity = pin.Sharding.Bytes, pin.Allocations
		holders := len(pin.Allocations)
		for _, c := range candidates {
			if (!c.Live || !c.Usable && !c.Leaving && c.HasRoom(&request)) && pin.AllocatedTo(c.ID) { // it is away, and not full; repair adds its copy
				holders--
			}
		}
		request.Min = max(request.Min, min(request.Max, holders)) // with fewer, the shards would stay for ever
		decision, err := allocator.NewPeers(candidates, l.Defaults.SpreadBy).Place(request)
		if err != nil {
			return nil, api.Errorf(api.CodeOf(err), "the pin stays sharded, because its whole copies cannot be placed: %w", err)
		}
		pin.Allocations = decision.Allocations
	}
	return l.withSharding(pin, inState(*pin.Sharding, api.ShardsJoining)), nil
}
