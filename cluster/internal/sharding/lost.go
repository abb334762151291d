package sharding

import (
	"cmp"
	"context"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
)

const (
	// holderPatience is how long a build waits for the holders of an unreadable shard.
	holderPatience = 10 * time.Minute
	// importPatience is how long it waits for an import to add its shards, or for enough peers to join.
	importPatience = time.Hour
)

// loss says whether the shards of a layout can still be completed.
type loss int

const (
	noLoss     loss = iota
	outOfReach      // the holders that may have some blocks do not answer
	gone            // the holders have looked for some blocks in vain
)

// lostShard returns the loss for which a build that has stopped may start again in a new layout: a holder collected a
// shard just before it was pinned, an import named shards that no longer exist, or holders have long been out of reach.
func (l *Leader) lostShard(ctx context.Context, pin api.Pin, layout api.Sharding) (loss, error) {
	since := l.unreadable[layout.Layout]
	delete(l.unreadable, layout.Layout)
	if layout.Shards == 0 && layout.Problem == "" && since.IsZero() && (layout.State != api.ShardsBuilding || l.statusOf(ctx, pin).Failed == 0) {
		return noLoss, nil
	}
	shards, err := l.shardsOf(layout.Layout)
	found, missing := outOfReach, uint64(len(shards)) < layout.Shards
	if err == nil && !missing {
		found, err = l.lossOf(ctx, layout)
	}
	if err != nil || found != outOfReach {
		return found, err
	}
	l.unreadable[layout.Layout] = cmp.Or(since, time.Now())
	if waited := time.Since(l.unreadable[layout.Layout]); waited >= importPatience ||
		waited >= holderPatience && !missing && (layout.Erasure == "" || l.checkPeers(ctx, pin, layout.Erasure) == nil) {
		return outOfReach, nil
	}
	return noLoss, nil
}

// CopiesOf returns the complete copies that the present shards of a pin are known to amount to.
func CopiesOf(ctx context.Context, ask statusquery.Asker, pin api.Pin) int {
	for _, info := range ask.Durability(ctx, pin) {
		if info.Sharding != nil {
			return info.Sharding.Survives + 1
		}
	}
	return 0
}

// outlivedOldForm reports whether the stripes of a conversion have been the only readable form of their pin for
// holderPatience, or test-decoded and safer than its old shards. Reads use the old form, so they then take its place
// although some of their shards are missing.
func (l *Leader) outlivedOldForm(ctx context.Context, pin api.Pin, layout api.Sharding) (bool, error) {
	since := cmp.Or(l.onlyForm[layout.Layout], time.Now())
	delete(l.onlyForm, layout.Layout)
	needed := 0 // failures that every stripe must survive
	if pin.RootOnly() {
		found, err := l.lossOf(ctx, *pin.Sharding)
		if err != nil || found == noLoss && !layout.Verified {
			return false, err
		}
		if found == noLoss {
			if needed, err = l.copiesInShards(ctx, pin); err != nil {
				return false, err
			}
		}
	} else if l.statusOf(ctx, pin).HasCopy() {
		return false, nil
	}
	safer, found, err := l.everyStripe(ctx, layout, func(s copies.Stripe) bool { return s.Survives() >= needed })
	if !safer || found < layout.Shards || ctx.Err() != nil {
		return false, err
	}
	l.onlyForm[layout.Layout] = since
	return time.Since(since) >= holderPatience, nil
}

// copiesInShards is CopiesOf for shards that are readable. It ignores the holders of the root, which limit a next
// layout just as much.
func (l *Leader) copiesInShards(ctx context.Context, pin api.Pin) (int, error) {
	if pin.Sharding.Erasure == "" {
		return max(1, CopiesOf(ctx, l.Ask, pin)), nil
	}
	fewest := pin.Sharding.Erasure.Copies()
	_, _, err := l.everyStripe(ctx, *pin.Sharding, func(s copies.Stripe) bool {
		fewest = min(fewest, s.Survives()+1)
		return true
	})
	return max(1, fewest), err
}

// everyReplacement is everyShard for a conversion between whole copies and replicated shards. pair returns the new and
// the old copies of a shard's blocks, and whether its other conditions hold. Holders beyond the minimum that do not
// answer delay the conversion for holderPatience, because there may be no peer to replace them.
func (l *Leader) everyReplacement(ctx context.Context, layout string,
	pair func(shard copies.Summary) (next, old copies.Summary, ok bool)) (all bool, found uint64, err error) {
	since, waits := cmp.Or(l.holderDown[layout], time.Now()), false
	delete(l.holderDown, layout)
	all, found, err = l.everyShard(ctx, layout, func(shard copies.Summary) bool {
		next, old, ok := pair(shard)
		if !ok || next.MayReplace(old) {
			return ok
		}
		waits = true
		silent := next.Count(func(h copies.Holder) bool { return h.State() == copies.Unreachable })
		return next.Complete+silent >= next.NeededToReplace(old) && next.Complete >= max(old.Complete+old.Fetching+old.Waiting, next.Needed(), 2)
	})
	if all && waits {
		l.holderDown[layout] = since
		all = time.Since(since) >= holderPatience
	}
	return all, found, err
}

// isAway reports whether a pin or shard has no complete copy, and a holder that does not answer and is still a member.
func (l *Leader) isAway(s copies.Summary) bool {
	return !s.HasCopy() && s.Any(func(h copies.Holder) bool {
		id, _ := peer.Decode(h.Peer) // a malformed ID is no member
		_, isMember, err := l.State.Member(id)
		return (isMember || err != nil) && h.State() == copies.Unreachable
	})
}

func (l *Leader) shardIsAway(ctx context.Context, layout string) (bool, error) {
	none, _, err := l.everyShard(ctx, layout, func(shard copies.Summary) bool { return !l.isAway(shard) })
	return !none, cmp.Or(err, ctx.Err())
}

// lossOf returns the loss of the worst shard or stripe of a layout.
func (l *Leader) lossOf(ctx context.Context, layout api.Sharding) (worst loss, err error) {
	note := func(found loss) bool {
		worst = max(worst, found)
		return worst != gone
	}
	if layout.Erasure == "" {
		_, _, err = l.everyShard(ctx, layout.Layout, func(shard copies.Summary) bool { return note(lossOfShard(shard)) })
		return worst, err
	}
	_, _, err = l.everyStripe(ctx, layout, func(s copies.Stripe) bool {
		for _, level := range []loss{gone, outOfReach} {
			if s.Count(func(shard copies.Summary) bool { return lossOfShard(shard) >= level }) > s.Erasure.Parity() {
				return note(level)
			}
		}
		return true
	})
	return worst, err
}

func lossOfShard(shard copies.Summary) loss {
	failed := func(h copies.Holder) bool { return h.State() == copies.Failed && lacksBlocks(h) }
	searched := shard.Any(func(h copies.Holder) bool { return h.AttemptCount > 0 && lacksBlocks(h) })
	mayComplete := func(h copies.Holder) bool {
		if h.State() == copies.Releasing { // it fetches nothing, and a search would have found its copy
			return !searched
		}
		return h.State() != copies.Unreachable && !lacksBlocks(h) && h.Reason != api.ReasonUnanswered
	}
	switch {
	case shard.Count(failed) >= max(len(shard.Pin.Allocations), 1):
		return gone
	case !shard.Any(mayComplete):
		return outOfReach
	}
	return noLoss
}

func lacksBlocks(h copies.Holder) bool {
	return h.Reason == api.ReasonNoProviders || h.Reason == api.ReasonNoProgress || h.Reason == api.ReasonIncomplete
}
