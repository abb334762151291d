package sharding

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/transition"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/util/serverpath"
)

const (
	statusBatch    = 1024 // shards per status query
	maxProblemSize = 500  // characters
)

func (l *Leader) reportBuild(ctx context.Context, report ops.BuildReport) error {
	root, exists, err := l.State.PinOfLayout(report.Layout)
	if err != nil || !exists {
		return cmp.Or(err, errAbandoned())
	}
	return l.update(ctx, root.Cid, func(pin api.Pin) (agreement.Command, error) {
		target := pin.Sharding.Target()
		if target == nil || target.Layout != report.Layout || !owner.NeedsBuilder(target) {
			return nil, nil
		}
		next := *target
		switch next.Problem = fmt.Sprintf("%.*s", maxProblemSize, serverpath.Hide(report.Problem)); {
		case report.Unplaced:
			return l.whileUnplaced(pin, report.Bytes)
		case report.WrongParity:
			l.Logger.Error("the parity of a conversion is wrong, and is computed again", "cid", pin.Cid, "err", next.Problem)
			if holders := pin.Allocations; len(holders) > 1 { // by another builder
				pin.Allocations = slices.Concat(holders[1:], holders[:1])
			}
			pin.Sharding = transition.WithTarget(*pin.Sharding, next)
			cmd, _, err := l.changeForm(ctx, claims.Set{Pin: pin}, transition.Wanted{}, transition.WrongParity)
			return cmd, err
		case next.Problem != "":
		case report.Verified:
			next.Verified = next.Shards > 0
		case next.Shards == 0:
			shards, err := l.shardsOf(report.Layout)
			if err != nil {
				return nil, err
			}
			next.Shards, next.Blocks, next.Bytes = uint64(len(shards)), report.Blocks, report.Bytes
		}
		if !owner.NeedsBuilder(&next) {
			next.Base = ""
		}
		if next == *target {
			return nil, nil
		}
		return l.withSharding(pin, transition.WithTarget(*pin.Sharding, next)), nil
	})
}

// advance gives a pin its next form, if it is ready for that and has not changed meanwhile.
func (l *Leader) advance(ctx context.Context, pin api.Pin) error {
	set, err := claims.Load(l.State, pin.Cid, pin)
	if err != nil || set.Pin.Revision != pin.Revision {
		return err
	}
	cmd, err := l.towardPromises(ctx, set)
	if cmd == nil && err == nil {
		cmd, _, err = l.changeForm(ctx, set, set.Conversion(), transition.Review)
	}
	if cmd == nil || err != nil {
		return err
	}
	return l.update(ctx, pin.Cid, func(current api.Pin) (agreement.Command, error) {
		if current.Revision != pin.Revision {
			return nil, nil
		}
		return cmd, nil
	})
}

// wholeReady lets whole copies replace shards as a version of a pin replaces an earlier one: once they have as many
// complete copies, or all that the pin asks for (INV-FORM).
func (l *Leader) wholeReady(ctx context.Context, whole copies.Summary, now api.Sharding) (bool, error) {
	if !whole.MinimumReached() || now.Erasure != "" {
		return mayReplaceStripes(whole, now.Erasure), nil
	}
	ready, _, err := l.everyReplacement(ctx, now.Layout, func(shard copies.Summary) (next, old copies.Summary, ok bool) {
		return whole, shard, true
	})
	return ready, err
}

// mayReplaceStripes reports whether a pin or shard has as many complete copies as a code equals, or all that it asks for.
func mayReplaceStripes(s copies.Summary, code api.Erasure) bool {
	return s.MinimumReached() && (s.Complete >= code.Copies() || !s.Pin.IsEverywhere() && s.Complete >= s.Pin.ReplicationFactorMax)
}

// shardsReady reports whether a pin needs nothing but the shards of a layout.
func (l *Leader) shardsReady(ctx context.Context, pin api.Pin, layout api.Sharding) (bool, error) {
	if layout.Erasure != "" {
		return l.stripesReady(ctx, pin, layout)
	}
	var whole copies.Summary
	if !pin.RootOnly() {
		whole = l.statusOf(ctx, pin)
	}
	ready, found, err := l.everyReplacement(ctx, layout.Layout, func(shard copies.Summary) (next, old copies.Summary, ok bool) {
		options := inherit(shard.Pin, pin.PinOptions)
		if layout.State == api.ShardsBuilding { // no peer may be left to replace a lost holder
			options.ReplicationFactorMin = min(options.ReplicationFactorMin, max(2, len(shard.Pin.Allocations)-shard.Unreachable))
		}
		shard = shard.For(options)
		// The shards that a next layout replaces may only be out of reach.
		enough := pin.Sharding.Next == nil || shard.Complete >= min(2, shard.Pin.ReplicationFactorMax)
		return shard, whole, enough && mayReplaceStripes(shard, pin.Sharding.Erasure)
	})
	return ready && found >= layout.Shards && ctx.Err() == nil, err
}

// everyShard reports whether the copies of each shard of a layout are ok, and if so how many shards there are.
func (l *Leader) everyShard(ctx context.Context, layout string, ok func(copies.Summary) bool) (all bool, found uint64, _ error) {
	ids, err := l.shardsOf(layout)
	for batch := range slices.Chunk(ids, statusBatch) {
		shards := make([]api.Pin, len(batch))
		for i, id := range batch {
			if shards[i], _, err = l.State.Get(id.Cid); err != nil || shards[i].Revision == 0 {
				return false, 0, err
			}
		}
		infos := map[api.Cid]api.GlobalPinInfo{}
		for _, info := range l.Ask.Holdings(ctx, shards...) {
			infos[info.Cid] = info
		}
		if slices.ContainsFunc(shards, func(shard api.Pin) bool { return !ok(copies.Of(shard, infos[shard.Cid])) }) {
			return false, 0, nil
		}
	}
	return err == nil, uint64(len(ids)), err
}

func exceedsLimit(pin api.Pin) bool {
	return pin.MaxSize > 0 && pin.Sharding.Bytes > uint64(pin.MaxSize)
}

// refusedForSize reports whether a pin has shards although its holders have given it up at its size limit. Like
// the blocks of such a fetch they are garbage, or a tenant could store any amount without being charged.
func (l *Leader) refusedForSize(ctx context.Context, pin api.Pin) (bool, error) {
	if pin.MaxSize == 0 {
		return false, nil
	}
	if pin.Sharding.Shards > 0 { // only if the claims that it was complete for have left
		claims, err := l.State.ClaimsOn(pin.Cid.Cid)
		served := slices.ContainsFunc(claims, func(c api.Claim) bool { return c.Options.Mode.MaxDepth() != 0 && (!c.Pending || c.Bytes > 0) })
		if err != nil || served || !pin.Claimed || !exceedsLimit(pin) {
			return false, err
		}
	}
	status := l.statusOf(ctx, pin)
	return status.Oversized() && status.AllGaveUp(), nil
}
