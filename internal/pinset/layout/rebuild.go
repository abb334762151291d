package layout

import (
	"context"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
)

// Derived reports whether a new holder can get its part from other pins, so that Rebuildable may be true.
func (l Layout) Derived() bool { return l.Coded() || l.ShardsHaveAll() }

// Rebuildable returns those of pins whose holders are not needed for a new copy: roots, which a shard has too, and
// coded shards with enough complete siblings. Copies on the peers in without do not count. After an error it
// returns those that are known.
func Rebuildable(ctx context.Context, pinset siblings.Pinset, ask statusquery.Asker, pins []api.Pin, without ...peer.ID) (map[api.Cid]bool, error) {
	var shards []api.Cid
	var stripes []api.Stripe
	out := map[api.Cid]bool{}
	for _, pin := range pins {
		switch Of(pin).holding {
		case rootOnly:
			out[pin.Cid] = true
		case codedShard:
			shards, stripes = append(shards, pin.Cid), append(stripes, *pin.Stripe)
		}
	}
	if len(shards) == 0 {
		return out, nil
	}
	summaries, err := copies.OfStripes(stripes, pinset.Get, func(all []api.Pin) []api.GlobalPinInfo {
		seen := map[api.Cid]bool{} // several of pins may share a stripe
		return ask.Holdings(ctx, slices.DeleteFunc(all, func(pin api.Pin) (again bool) {
			again, seen[pin.Cid] = seen[pin.Cid], true
			return again
		})...)
	})
	if err != nil {
		return out, err
	}
	for i, stripe := range summaries {
		out[shards[i]] = stripe.Erasure.Data() <= stripe.Count(func(other copies.Summary) bool {
			return other.Pin.Cid != shards[i] && slices.ContainsFunc(other.Pin.Allocations,
				func(id peer.ID) bool { return other.Holder(id).Complete() && !slices.Contains(without, id) })
		})
	}
	return out, ctx.Err()
}

// Decodable reports whether the pin has stripes, and all of them exist and can be read.
func (l Layout) Decodable(ctx context.Context, pinset copies.Layouts, ask statusquery.Asker) bool {
	s := l.pin.Sharding
	if s == nil || s.Erasure == "" || s.Shards == 0 {
		return false
	}
	holdings := func(shards []api.Pin) []api.GlobalPinInfo { return ask.Holdings(ctx, shards...) }
	found, readable := uint64(0), true
	err := copies.EachStripe(ctx, pinset, s.Layout, holdings, func(stripe copies.Stripe) {
		found, readable = found+uint64(len(stripe.Shards)), readable && stripe.Survives() >= 0
	})
	return err == nil && readable && found >= s.Shards
}

// Builder returns the holder that fetches for all others, or "" if each fetches its own copy.
func (l Layout) Builder(reports copies.Reports) string {
	if l.StoresBlocks() {
		return ""
	}
	for _, id := range l.pin.Allocations {
		if holder := reports.Holder(id); holder.State() != copies.Unreachable && holder.State() != copies.Absent {
			return holder.Peer
		}
	}
	return ""
}

// Missing reports whether the pin's stripe must do without it, because no holder can have all of it.
func (l Layout) Missing(reports copies.Reports) bool {
	return l.Coded() && !reports.Any(copies.Holder.MayBeComplete)
}

// NeedsPriority reports whether the pin is in a stripe without margin, and its rebuild does not go first yet.
func (l Layout) NeedsPriority(margin int) bool {
	return l.Coded() && margin == 0 && l.pin.Priority != api.PriorityHigh
}

// RebuildFails reports whether each reachable holder of a coded shard has failed a number of attempts to get it.
// Those that gave up make no more attempts, so they are not waited for.
func (l Layout) RebuildFails(reports copies.Reports, attempts int) bool {
	failing := func(h copies.Holder) bool {
		return h.AttemptCount >= attempts && (h.State() == copies.Failed || h.Reason != "")
	}
	return l.Coded() && reports.Any(failing) &&
		reports.Count(func(h copies.Holder) bool { return failing(h) || h.GaveUp() })+reports.Unreachable == reports.Total()
}
