package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/shard/siblings"
	"github.com/holdfast-ipfs/holdfast/state"
)

// failingAttempts is the number of failed fetches after which a coded shard gets another holder. They take longer
// than a restart of its sources.
const failingAttempts = 5

// keepsFailing reports whether a pin is a coded shard that each of its reachable holders has repeatedly failed to get.
func keepsFailing(s copies.Summary) bool {
	failing := s.Count(func(h copies.Holder) bool {
		return h.AttemptCount >= failingAttempts && (h.State() == copies.Failed || h.Reason != "")
	})
	return s.Pin.Stripe != nil && failing > 0 && failing+s.Unreachable == s.Total()
}

// setFailingShards publishes the stuck pins for which keepsFailing holds.
func (r *Repairer) setFailingShards(stuck map[api.Cid]stuckPin) {
	failing := map[api.Cid]bool{}
	for c, pin := range stuck {
		if pin.failing {
			failing[c] = true
		}
	}
	r.failing.Store(&failing)
}

func (r *Repairer) failingShards() map[api.Cid]bool {
	if failing := r.failing.Load(); failing != nil {
		return *failing
	}
	return nil
}

// failingTasks returns tasks for up to one batch of the failing shards.
func (r *Repairer) failingTasks() (tasks []mover.Task) {
	for c := range r.failingShards() {
		if len(tasks) == relocate.BatchSize || r.Peers.Paused() {
			break
		}
		if pin, _, err := r.State.Get(c.Cid); err == nil && pin.Stripe != nil {
			tasks = append(tasks, mover.Task{Pin: pin, Live: r.healthOf(pin, nil).margin()})
		}
	}
	slices.SortFunc(tasks, func(a, b mover.Task) int { return a.Live - b.Live })
	return tasks
}

// replaceFailing moves a coded shard off the holders that keep failing although its stripe can rebuild it.
func (r *Repairer) replaceFailing(ctx context.Context, pin api.Pin, spend func(uint64)) error {
	info, err := r.Relocator.Status(ctx, pin)
	summary := copies.Of(pin, info)
	if err != nil || !keepsFailing(summary) {
		return cmp.Or(err, agreement.ErrNothingToDo)
	}
	rebuildable, err := siblings.Rebuildable(ctx, r.State, r.Statuses, []api.Pin{pin})
	if !rebuildable[pin.Cid] {
		return cmp.Or(err, agreement.ErrNothingToDo)
	}
	failed := slices.DeleteFunc(slices.Clone(pin.Allocations), func(id peer.ID) bool {
		return summary.Holder(id).AttemptCount < failingAttempts || !r.Peers.Rests(id).Until.IsZero()
	})
	_, err = r.Relocator.Update(ctx, pin.Cid, func(ctx context.Context, current api.Pin, _ bool) (agreement.Command, error) {
		if current.Revision != pin.Revision || len(failed) == 0 {
			return nil, agreement.ErrNothingToDo
		}
		if r.siblingHasReturned(pin) { // a new revision ends the holders' backoff, which can be an hour
			return r.Relocator.PinCommand(pin, pin.Revision), nil
		}
		return r.swapHolders(ctx, pin, failed)
	})
	if err == nil {
		spend(pin.ShardSize)
	}
	return err
}

// siblingHasReturned reports whether the holder of a sibling came up within the last few rounds. Its absence
// may be why the shard could not be rebuilt.
func (r *Repairer) siblingHasReturned(pin api.Pin) bool {
	return slices.ContainsFunc(slices.Concat(siblings.Holders(r.State, pin)...), func(id peer.ID) bool {
		view, _ := r.Peers.View(id)
		return view.State == api.PeerUp && time.Since(view.Since) < 4*repairRetry
	})
}

// swapHolders returns the command that gives a shard a new holder in place of failed. It avoids the most recent
// former holders, or two failing peers could pass the shard back and forth.
func (r *Repairer) swapHolders(ctx context.Context, pin api.Pin, failed []peer.ID) (agreement.Command, error) {
	avoid := slices.Clone(pin.Allocations)
	for _, former := range r.State.Former(pin.Cid.Cid) {
		avoid = append(avoid, former.Peer)
	}
	for ; len(avoid) >= len(pin.Allocations); avoid = avoid[:len(avoid)-1] {
		excluded := map[peer.ID]bool{}
		for _, id := range avoid {
			excluded[id] = true
		}
		command, err := r.Pins.Replace(ctx, pin, excluded, false)
		if moved, ok := command.(state.PinCommand); ok {
			pin.Allocations = relocate.Without(moved.Pin.Allocations, failed)
			return r.Relocator.PinCommand(pin, pin.Revision), nil
		}
		if !errors.Is(err, api.ErrNotEnoughPeers) {
			return nil, err
		}
	}
	return nil, agreement.ErrNothingToDo // failingNotes reports it
}

// failingNotes describes the failing shards, if there are any.
func (r *Repairer) failingNotes() []string {
	ids := slices.Collect(maps.Keys(r.failingShards()))
	if len(ids) == 0 {
		return nil
	}
	first := slices.MinFunc(ids, func(a, b api.Cid) int { return cmp.Compare(a.KeyString(), b.KeyString()) })
	return []string{fmt.Sprintf("erasure-coded shards that their holders cannot fetch: %d. "+
		"Each moves once its stripe can rebuild it and there is a spare peer. First: %s", len(ids), owner.Describe(r.State, first))}
}
