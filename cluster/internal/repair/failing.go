package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/state"
)

// failingAttempts is the number of failed fetches after which a coded shard gets another holder. They take longer
// than a restart of its sources.
const failingAttempts = 5

// setFailingShards publishes the stuck pins whose rebuild keeps failing.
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
	if len(r.failingShards()) == 0 {
		return nil
	}
	lost := r.lost()
	for c := range r.failingShards() {
		if len(tasks) == relocate.BatchSize {
			break
		}
		if pin, exists, err := r.State.Get(c.Cid); err == nil && exists {
			tasks = append(tasks, mover.Task{Pin: pin, Live: r.survivalOf(pin, lost).Margin()})
		}
	}
	slices.SortFunc(tasks, func(a, b mover.Task) int { return a.Live - b.Live })
	return tasks
}

// replaceFailing acts on a coded shard whose holders keep failing although its stripe can rebuild it. They retry first,
// because they may have failed while it could not. If they fail again, the shard gets another holder.
func (s *unprovenSource) replaceFailing(ctx context.Context, task mover.Task, spend func(uint64)) error {
	pin := task.Pin
	info, err := s.Relocator.Status(ctx, pin)
	summary := copies.Of(pin, info)
	if err != nil || !layout.Of(pin).RebuildFails(summary.Reports, failingAttempts) {
		return cmp.Or(err, agreement.ErrNothingToDo)
	}
	rebuildable, err := layout.Rebuildable(ctx, s.State, s.Relocator.Ask, []api.Pin{pin})
	if !rebuildable[pin.Cid] {
		s.retries.forget(pin.Cid)
		return cmp.Or(err, agreement.ErrNothingToDo)
	}
	failed := slices.DeleteFunc(slices.Clone(pin.Allocations), func(id peer.ID) bool {
		return summary.Holder(id).AttemptCount < failingAttempts || !s.Peers.Rests(id).Until.IsZero()
	})
	pending, exhausted := s.retries.outcome(summary, failed)
	if pending || exhausted && (len(failed) == 0 || task.Live > 0 && s.Peers.Paused()) {
		return agreement.ErrNothingToDo
	}
	result, err := s.Relocator.Update(ctx, pin.Cid, func(ctx context.Context, current api.Pin, _ bool) (agreement.Command, error) {
		if current.Revision != pin.Revision {
			return nil, agreement.ErrNothingToDo
		}
		if task.Live == 0 {
			current.Priority = api.PriorityHigh // while it has several holders
		}
		if !exhausted { // a new revision ends the holders' backoff, which can be hours
			return s.Relocator.PinCommand(current, current.Revision), nil
		}
		return s.swapHolders(ctx, current, expendable(summary, failed))
	})
	if exhausted && !errors.Is(err, agreement.ErrNothingToDo) { // a commit may succeed without being acknowledged
		s.retries.forget(pin.Cid)
		s.replaced.add(failed[0]) // excessSource removes it once another holder is complete
	} else if err == nil {
		s.retries.add(summary)
	}
	if err == nil {
		spend(s.Relocator.BytesToFetch(ctx, pin, result.Pin, 0) * layout.Of(pin).RebuildFactor())
	}
	return err
}

// expendable returns the failed holders that need not stay until the shard is complete elsewhere. The oldest stays
// whatever it reports, because it may have blocks that cannot be decoded (INV-LAST). So does the one with the most blocks.
func expendable(s copies.Summary, failed []peer.ID) []peer.ID {
	fullest := slices.MaxFunc(failed, func(a, b peer.ID) int { return cmp.Compare(s.Holder(a).Blocks, s.Holder(b).Blocks) })
	return relocate.Without(failed, []peer.ID{failed[0], fullest})
}

// swapHolders returns the command that gives a shard a new holder and removes those in drop. It avoids the most recent
// former holders, or two failing peers could pass the shard back and forth. Without a spare peer it only removes, so
// that a sibling can use those peers.
func (r *Repairer) swapHolders(ctx context.Context, pin api.Pin, drop []peer.ID) (agreement.Command, error) {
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
			pin.Allocations = relocate.Without(moved.Pin.Allocations, drop)
			return r.Relocator.PinCommand(pin, pin.Revision), nil
		}
		if !errors.Is(err, api.ErrNotEnoughPeers) {
			return nil, err
		}
	}
	if len(drop) == 0 {
		return nil, agreement.ErrNothingToDo // failingNotes reports it
	}
	pin.Allocations = relocate.Without(pin.Allocations, drop)
	return r.Relocator.PinCommand(pin, pin.Revision), nil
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
