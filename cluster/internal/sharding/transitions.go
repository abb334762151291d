package sharding

import (
	"context"
	"errors"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/transition"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

// nextForm returns what an event does to the form of a pin. It asks the holders afresh (INV-FORM).
func (l *Leader) nextForm(ctx context.Context, pin api.Pin, wanted transition.Wanted, event transition.Event) (transition.Step, error) {
	whole := sync.OnceValue(func() copies.Summary { return l.statusOf(ctx, pin) })
	inShards := sync.OnceValue(func() int { return CopiesOf(ctx, l.Ask, pin) })
	target := pin.Sharding.Target()
	lost := sync.OnceValues(func() (loss, error) { return l.lostShard(ctx, pin, *target) })
	return transition.Decide(pin, wanted, event, func(fact transition.Fact) (bool, error) {
		switch fact {
		case transition.WholeReady:
			return l.wholeReady(ctx, whole(), *pin.Sharding)
		case transition.WholeFits:
			return l.unbuiltPinsFit(pin), nil
		case transition.HasShards:
			return l.hasShards(pin.Sharding.Layout)
		case transition.ShardsReadable:
			return inShards() > 0, nil
		case transition.StripesReadable:
			readable, _, err := l.everyStripe(ctx, *pin.Sharding, func(s copies.Stripe) bool { return s.Survives() >= 0 })
			return readable, err
		case transition.ShardsShort:
			return inShards() < max(1, pin.ReplicationFactorMin), nil
		case transition.HolderAway:
			if pin.RootOnly() {
				return l.shardIsAway(ctx, pin.Sharding.Layout)
			}
			return l.isAway(whole()), nil
		case transition.TargetAway:
			return l.shardIsAway(ctx, target.Layout)
		case transition.OverLimit:
			return l.refusedForSize(ctx, pin)
		case transition.TargetHasPeers:
			return target.Erasure == "" || !errors.Is(l.checkPeers(ctx, pin, target.Erasure), api.ErrNotEnoughPeers), nil
		case transition.TargetReady:
			return l.shardsReady(ctx, pin, *target)
		case transition.TargetOutlived:
			return l.outlivedOldForm(ctx, pin, *target)
		case transition.TargetGone:
			found, err := lost()
			return found == gone, err
		case transition.TargetOverdue:
			found, err := lost()
			return found == outOfReach, err
		}
		return fact.In(whole()), nil
	})
}

// changeForm returns the command for what an event does to the pin of set, or nil. waits is as in transition.Step.
func (l *Leader) changeForm(ctx context.Context, set claims.Set, wanted transition.Wanted, event transition.Event) (_ agreement.Command, waits bool, _ error) {
	pin := set.Pin
	step, err := l.nextForm(ctx, pin, wanted, event)
	if step.Change == nil {
		return nil, step.Waits, err
	}
	to := step.Change.To
	if step.PlaceRoot {
		pin = l.withRootHolders(set, to)
	} else if wanted.Form == api.FormWhole && promise.FormOf(to) == api.FormWhole {
		if pin.ReplicationFactorMax = l.ownMaximum(set, api.FormWhole); to != nil && pin.RootOnly() && !pin.IsEverywhere() {
			pin.Allocations, err = l.placeWhole(pin)
		}
	}
	if err != nil {
		return nil, false, api.Errorf(api.CodeOf(err), "the pin stays sharded, because its whole copies cannot be placed: %w", err)
	}
	return l.withSharding(pin, to), false, nil
}

// placeWhole chooses holders for whole copies of a pin, since those of its root were not chosen for their space.
func (l *Leader) placeWhole(pin api.Pin) ([]peer.ID, error) {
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
	return decision.Allocations, err
}
