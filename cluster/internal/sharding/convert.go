package sharding

import (
	"cmp"
	"context"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// convert starts a conversion, and returns the pin as the caller's namespace sees it.
func (l *Leader) convert(ctx context.Context, req ops.ConvertRequest) (ops.ConvertResult, error) {
	by := caller.Of(ctx)
	missing := api.Errorf(api.CodeNotFound, "%s is not pinned in namespace %s; 'cluster-ctl pin add --shard' pins it in shards", req.Cid, by.In())
	err := l.update(ctx, req.Cid, func(pin api.Pin) (agreement.Command, error) {
		set, err := claims.Load(l.State, req.Cid, pin)
		switch {
		case err != nil:
			return nil, err
		case len(set.Of(by.In())) == 0 || pin.IsShard():
			return nil, missing
		case req.To == ops.ToWhole:
			return l.toWhole(ctx, set.Pin, Owns(by, set.Claims))
		}
		return l.toShards(ctx, set.Pin, Owns(by, set.Claims), req.ShardSize, req.Erasure)
	})
	if err != nil {
		return ops.ConvertResult{}, err
	}
	view, exists, err := l.State.View(by.In(), req.Cid.Cid)
	if err == nil && !exists {
		err = missing
	}
	view.Allocations = append([]peer.ID{}, view.Allocations...) // never null in JSON
	return ops.ConvertResult{Pin: view, Warning: SpreadWarning(l.State, l.Pins, l.Defaults.SpreadBy, view)}, err
}

func errShared(id api.Cid) error {
	return api.Errorf(api.CodeForbidden, "only an administrator can change the form in which %s is stored", id)
}

func isWhole(pin api.Pin) bool { return pin.Sharding == nil || pin.Sharding.State == api.ShardsJoining }

func (l *Leader) toShards(ctx context.Context, pin api.Pin, owner bool, size uint64, code api.Erasure) (agreement.Command, error) {
	options := pin.PinOptions
	options.Shard, options.ShardSize = true, size
	if err := cmp.Or(options.Validate(), CheckSize(caller.Of(ctx), options)); err != nil {
		return nil, err
	}
	switch unsafe := l.checkSafety(pin, code); {
	case owner && unsafe != nil:
		return nil, unsafe
	case pin.IsFiles():
		return nil, api.Errorf(api.CodeInvalid, "%s is the MFS tree of a peer, whose versions share their blocks, so it cannot be sharded", pin.Cid)
	case pin.Sharding != nil && code != pin.Sharding.Target().Erasure, pin.Sharding == nil && code != "":
		if !owner {
			return nil, errShared(pin.Cid)
		}
		if err := l.checkCode(ctx, pin, code); err != nil {
			return nil, err
		}
		if pin.Sharding != nil {
			return l.toCode(pin, *newLayout(cmp.Or(size, max(pin.Sharding.ShardSize, MinSize(caller.Of(ctx)))), code))
		}
	case pin.Sharding != nil && size != 0 && size != pin.Sharding.Target().ShardSize:
		return nil, api.Errorf(api.CodeConflict, "%s already has shards of %s; for another size, convert it to whole copies first",
			pin.Cid, api.Bytes(pin.Sharding.Target().ShardSize))
	}
	status := sync.OnceValue(func() api.GlobalPinInfo { return l.statusOf(ctx, pin).Info() })
	if owner && code != "" && pin.Sharding.Complete() && isWhole(pin) && copies.In(status()).Possible() == 0 {
		if cmd, err := l.keepStripes(ctx, pin); cmd != nil || err != nil {
			return cmd, err
		}
	}
	if change := (Request{Current: pin, Holders: status, Owner: owner, ShardSize: options.ShardLimit(), Erasure: code}).Change(); change != nil {
		return l.withSharding(pin, change.To), nil
	}
	if isWhole(pin) {
		return nil, errShared(pin.Cid)
	}
	return nil, nil
}

// keepStripes cancels a conversion that has made no whole copy yet, even if the stripes are degraded. It returns nil
// if they are unreadable.
func (l *Leader) keepStripes(ctx context.Context, pin api.Pin) (agreement.Command, error) {
	readable, _, err := l.everyStripe(ctx, *pin.Sharding, func(s copies.Stripe) bool { return s.Survives() >= 0 })
	if !readable {
		return nil, err
	}
	to := inState(*pin.Sharding, api.ShardsStored)
	pin, err = l.withRootHolders(pin, to.RootHolders())
	return l.withSharding(pin, to), err
}

// checkCode refuses the conversion of a pin to a code that it cannot have.
func (l *Leader) checkCode(ctx context.Context, pin api.Pin, code api.Erasure) error {
	if code == "" || pin.Sharding != nil && pin.Sharding.Erasure == code { // cancelling a conversion stores nothing
		return nil
	}
	if by := caller.Of(ctx); !by.May(api.ScopeAdmin) {
		namespace, _ := l.State.Namespace(by.In())
		if err := CheckCode(namespace, code); err != nil {
			return err
		}
	}
	return l.checkPeers(ctx, pin, code)
}

// checkSafety refuses a code that saferForm would replace.
func (l *Leader) checkSafety(pin api.Pin, code api.Erasure) error {
	needed, err := l.neededCopies(pin)
	if err == nil && code != "" && needed > code.Copies() {
		err = api.Errorf(api.CodeConflict, "erasure code %s is as safe as %d replicas, but %s is pinned with %d; "+
			"lower its replication first, or use more parity shards", code, code.Copies(), pin.Cid, needed)
	}
	return err
}

func (l *Leader) toCode(pin api.Pin, layout api.Sharding) (agreement.Command, error) {
	to := recode(*pin.Sharding, layout)
	if to == nil {
		return nil, api.Errorf(api.CodeConflict, "%s is still %s; wait until that has ended, and convert it then", pin.Cid, copies.DescribeSharding(pin.Sharding))
	}
	return l.withSharding(pin, to), nil
}

func (l *Leader) toWhole(ctx context.Context, pin api.Pin, owner bool) (_ agreement.Command, err error) {
	if pin.ReplicationFactorMax, err = l.ownMaximum(pin); err != nil {
		return nil, err
	}
	switch {
	case isWhole(pin):
		return nil, nil
	case !owner:
		return nil, errShared(pin.Cid)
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
		request.Min = max(request.Min, min(request.Max, len(pin.Allocations))) // with fewer, the shards would stay for ever
		decision, err := allocator.NewPeers(candidates, l.Defaults.SpreadBy).Place(request)
		if err != nil {
			return nil, api.Errorf(api.CodeOf(err), "the pin stays sharded, because its whole copies cannot be placed: %w", err)
		}
		pin.Allocations = decision.Allocations
	}
	return l.withSharding(pin, inState(*pin.Sharding, api.ShardsJoining)), nil
}
