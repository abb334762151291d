package sharding

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
)

// maxReviewPause is the longest pause between two reviews of a pin that waits for something other than its holders.
const maxReviewPause = 30 * time.Second

// reviewer decides, during one term, when a sharded pin is reviewed: after it or the members have changed, and after
// each poll while it is unfinished. A poll only says when. The review asks afresh (INV-FORM).
type reviewer struct {
	*Leader
	feed  *pinFeed
	polls *watch.Subscription
	open  map[api.Cid]*openPin // the pins that need another review

	membersAt uint64           // MembersChanged when draining was read
	draining  map[peer.ID]bool // has every member
	version   uint32           // the command version
}

// openPin is the schedule of one pin.
type openPin struct {
	due       time.Time     // zero while it waits for a poll
	pause     time.Duration // the last one before due
	watched   bool          // polls has it
	unaligned bool          // its shards may have other options
}

// newReviewer returns a reviewer whose polls the caller must close.
func (l *Leader) newReviewer(source feedSource) *reviewer {
	l.unreadable, l.onlyForm, l.holderDown = map[string]time.Time{}, map[string]time.Time{}, map[string]time.Time{}
	r := &reviewer{Leader: l, polls: l.Watcher.Subscribe(watch.Options{SkipShards: true}), open: map[api.Cid]*openPin{}}
	r.feed = newPinFeed(source, func(id api.Cid, _ knownPin) { r.makeDue(id).unaligned = true }, nil)
	return r
}

func (r *reviewer) makeDue(id api.Cid) *openPin {
	p := cmp.Or(r.open[id], &openPin{})
	r.open[id], p.due, p.pause = p, time.Now(), 0
	return p
}

// reviewPins reviews the pins that are due.
func (r *reviewer) reviewPins(ctx context.Context) (failed error) {
	if err := cmp.Or(r.followMembers(), r.feed.follow()); err != nil {
		return err
	}
	r.unbuiltBytes = r.feed.unbuilt
	for _, timers := range []map[string]time.Time{r.unreadable, r.onlyForm, r.holderDown} {
		maps.DeleteFunc(timers, func(layout string, _ time.Time) bool { return !r.feed.owned(layout) })
	}
	now := time.Now()
	for _, u := range r.polls.Take() {
		r.open[u.Pin.Cid].due = now
	}
	for id, p := range r.open {
		if p.due.IsZero() || p.due.After(now) || ctx.Err() != nil {
			continue
		}
		again, err := r.reviewPin(ctx, id, p)
		switch failed = cmp.Or(failed, err); {
		case again || err != nil:
			p.pause = min(max(2*p.pause, roundInterval), maxReviewPause)
			p.due = time.Now().Add(p.pause)
		case p.watched:
			p.due, p.pause = time.Time{}, 0
		default:
			delete(r.open, id)
		}
	}
	return failed
}

// followMembers makes every pin due if the forms that the cluster can have may have changed.
func (r *reviewer) followMembers() error {
	draining, at, version := r.draining, r.State.MembersChanged(), r.State.Version()
	if at != r.membersAt {
		members, err := r.State.Members()
		if err != nil {
			return err
		}
		draining = map[peer.ID]bool{}
		for _, member := range members {
			draining[member.ID] = member.Draining
		}
	}
	if version != r.version || !maps.Equal(draining, r.draining) {
		for id := range r.feed.pins {
			r.makeDue(id)
		}
	}
	r.draining, r.membersAt, r.version = draining, at, version
	return nil
}

// reviewPin passes changed options down to the shards of a pin, and gives it its next form if it is ready. It reports
// whether the pin needs another review even if neither it changes nor a poll ends.
func (r *reviewer) reviewPin(ctx context.Context, id api.Cid, p *openPin) (again bool, _ error) {
	pin, _, err := r.feed.source.Get(id.Cid)
	if err != nil {
		return false, err
	}
	if p.watched = awaitsHolders(pin); p.watched {
		r.polls.Add(pin.Namespace, id)
	} else {
		r.polls.Remove(id)
	}
	if pin.Sharding == nil {
		return false, nil
	}
	if p.unaligned {
		err = r.alignShards(ctx, pin)
		if p.unaligned = err != nil; errors.Is(err, api.ErrConflict) {
			err = nil
		}
	}
	again = p.unaligned || !p.watched && (r.mayHavePendingClaim(pin) || r.needsOtherForm(pin))
	return again, cmp.Or(err, r.advance(ctx, pin))
}

// awaitsHolders reports whether the next form of a pin depends on what its holders, or those of its shards, report.
func awaitsHolders(pin api.Pin) bool {
	return pin.Sharding != nil && (!pin.RootOnly() || !pin.Sharding.Target().Complete() || exceedsLimit(pin))
}

// mayHavePendingClaim reports whether the claims on a pin may change without an entry in the change feed, which has
// none for a measured size.
func (l *Leader) mayHavePendingClaim(pin api.Pin) bool {
	if !pin.Claimed {
		return false
	}
	claims, err := l.State.ClaimsOn(pin.Cid.Cid)
	return err != nil || slices.ContainsFunc(claims, func(c api.Claim) bool { return c.Pending })
}

func (l *Leader) alignShards(ctx context.Context, pin api.Pin) error {
	align := func(ctx context.Context, id api.Cid) error { return l.align(ctx, id, pin) }
	err := l.eachShard(ctx, pin.Sharding.Layout, align)
	if next := pin.Sharding.Next; err == nil && next != nil {
		err = l.eachShard(ctx, next.Layout, align)
	}
	return err
}

// align gives a shard the options of its pin. It keeps its holders, and repair moves or removes copies.
func (l *Leader) align(ctx context.Context, id api.Cid, root api.Pin) error {
	shard, exists, err := l.State.Get(id.Cid)
	options := inherit(shard, root.PinOptions)
	if err == nil && root.IsEverywhere() && shard.Stripe == nil { // the claims that name a number of replicas still get it
		var claims []api.Claim
		claims, err = l.State.ClaimsOn(root.Cid.Cid)
		for _, claim := range claims {
			options.ReplicationFactorMin = max(options.ReplicationFactorMin, claim.Options.ReplicationFactorMin)
			options.ReplicationFactorMax = max(options.ReplicationFactorMax, claim.Options.ReplicationFactorMax)
			if claim.Form == api.FormWhole { // its whole copies may not fit
				options.ReplicationFactorMax = max(options.ReplicationFactorMax, claim.Options.WantedCopies())
			}
		}
	}
	if err == nil && exists && !options.Same(shard.PinOptions) {
		_, err = l.Pins.Pin(ctx, api.PinRequest{Cid: id, Options: options, Allocations: shard.Allocations, Revision: shard.Revision, Reallocate: true})
		if err == nil && len(shard.Allocations) < options.WantedCopies() {
			l.addHolders(ctx, id)
		}
	}
	return err
}

// addHolders gives a shard more holders at once, because a write may be waiting for their copies. If that fails,
// repair tries again.
func (l *Leader) addHolders(ctx context.Context, id api.Cid) {
	_ = l.update(ctx, id, func(shard api.Pin) (agreement.Command, error) {
		if shard.Revision == 0 {
			return nil, nil
		}
		return l.Pins.Replace(ctx, shard, nil, false)
	})
}
