package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
	"github.com/holdfast-ipfs/holdfast/state"
)

// survivalOf returns what the pinset and the leader's findings say about the stripe of a coded shard. It needs no
// query, so a peer that has just restarted counts at once. A shard counts if its oldest holder is neither lost nor
// known to fail; a newer one may still be rebuilding. The margin takes the place of live copies in the mover's order.
func (r *Repairer) survivalOf(pin api.Pin, lost losses) layout.Survival {
	return layout.Of(pin).OfStripe(r.State, func(shard api.Pin) bool {
		if lost.live(shard) == 0 {
			return false
		}
		_, away := lost[shard.Allocations[0]]
		return !away && !r.knownIncomplete(shard.Cid) && len(r.Peers.Doubted(shard.Cid, shard.Allocations[:1])) == 0
	})
}

// shardDue returns the margin of a coded shard with a lost holder, and whether to repair it now.
func (r *replicaSource) shardDue(pin api.Pin, lost losses) (margin int, due bool) {
	health := r.survivalOf(pin, lost)
	inGrace := func(id peer.ID) bool {
		// Maintenance of the cluster prolongs the grace period only for a stripe with a margin.
		recent := !lost[id].since.IsZero() && time.Since(lost[id].since) < r.Limits.Current().BelowMaxGrace
		return lost[id].urgency == belowMinimum && (recent || health.Margin() > 0)
	}
	// Nothing is gained by keeping a lost holder beside a complete one.
	due = health.Urgent() || lost.live(pin) > 0 || !slices.ContainsFunc(pin.Allocations, inGrace)
	return health.Margin(), due || r.belowMinimum(pin, health) || health.Margin() == 0 && r.beingAdded(pin)
}

// belowMinimum reports whether a shard's stripe survives fewer losses than the minimum replication of its pin would.
func (r *Repairer) belowMinimum(shard api.Pin, health layout.Survival) bool {
	return health.Margin()+1 < owner.Of(r.State, shard).ReplicationFactorMin
}

// beingAdded reports whether the add that wrote a shard is still running. It waits until each stripe has a margin.
func (r *Repairer) beingAdded(shard api.Pin) bool {
	lease, err := r.State.Record(state.RecordKey{Kind: state.ShardLeaseKind, Name: layout.Of(shard).PartOf()})
	return err == nil && lease.Revision != 0
}

// replaceShard is Pins.Replace for a coded shard. A new holder of a stripe without margin fetches it first.
func (r *replicaSource) replaceShard(ctx context.Context, pin api.Pin, lost losses, copied bool) (agreement.Command, error) {
	health := r.survivalOf(pin, lost)
	held := layout.Of(pin).OfStripe(r.State, func(shard api.Pin) bool { return lost.live(shard) > 0 })
	// The blocks of a removed peer can return only on a new member, where a new holder would find them.
	mayReturn := slices.ContainsFunc(pin.Allocations, func(id peer.ID) bool { return !lost[id].since.IsZero() })
	if lost.live(pin) == 0 && !held.Readable() && mayReturn {
		return nil, api.Errorf(api.CodeNotEnoughPeers, "%w", alerts.Cause{Detail: fmt.Sprintf(
			"shard %s cannot be rebuilt, because only %d shards of its stripe are on live peers and %d are needed; start the peers that are down",
			pin.Cid, held.Have, held.Needed)})
	}
	command, err := r.Pins.Replace(ctx, pin, lost.excluded(), copied)
	if moved, ok := command.(state.PinCommand); ok {
		pin = moved.Pin
	} else if !errors.Is(err, agreement.ErrNothingToDo) {
		return nil, err
	}
	if len(pin.Allocations) > 1 && layout.Of(pin).NeedsPriority(health.Margin()) {
		pin.Priority = api.PriorityHigh // until it has one holder again
	} else if err != nil {
		return nil, err
	}
	return r.Relocator.PinCommand(pin, pin.Revision), nil
}

// freeSparePeer takes a second live holder from a sibling that is complete without it, and reports whether it did.
// Other sources would do so too, but they wait for maintenance, policy changes and their own moves.
func (r *replicaSource) freeSparePeer(ctx context.Context, pin api.Pin, lost losses) bool {
	for _, other := range siblings.Of(r.State, pin) {
		holders := slices.DeleteFunc(slices.Clone(other.Allocations), func(id peer.ID) bool { _, away := lost[id]; return away })
		if len(holders) < 2 || r.underChallenge(other) {
			continue
		}
		info, err := r.Relocator.Status(ctx, other)
		keep := slices.IndexFunc(holders, func(id peer.ID) bool { return copies.In(info).Holder(id).Complete() && !r.Peers.Draining(id) })
		if err == nil && keep >= 0 && r.Relocator.Release(ctx, other, slices.Delete(holders, keep, keep+1)) == nil {
			return true
		}
	}
	return false
}
