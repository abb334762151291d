package leading

import (
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

const adoptingParallel = 64

// defaultsSource applies a policy to the existing pins, during one leadership term. The policy is
// in the log and the progress is in the pinset, so the next leader resumes the work and no pin
// changes twice. See docs/internals/decisions/rebalance.md.
type adopting struct {
	c          policies
	poller     looks
	orderSince time.Time // start time of the order last seen
	nextRound  time.Time
	retryDelay time.Duration
}

func newAdopting(c *Duties) *adopting {
	return &adopting{c: policies{c}, poller: looks{query: c.statuses.StatusOf}, retryDelay: drainPause}
}

// Due returns the pins that do not follow the policy yet.
func (a *adopting) Due() *mover.Work {
	order := a.c.state.Policy()
	if !order.Since.Equal(a.orderSince) {
		a.orderSince, a.nextRound, a.retryDelay = order.Since, time.Time{}, drainPause
	}
	if !order.Running() || time.Now().Before(a.nextRound) || a.c.peers.Paused() {
		return nil
	}
	if _, undecided := a.c.pins.Look(nil); undecided {
		return nil
	}
	round := &round{}
	a.c.adoptions.begin(round)
	return &mover.Work{Why: "new defaults", AtOnce: adoptingParallel, Totals: &a.c.adopted,
		Stands: func() bool {
			now := a.c.state.Policy()
			return now.Running() && now.Since.Equal(order.Since) && !a.c.peers.Paused()
		},
		Tasks: func(ctx context.Context) iter.Seq2[mover.Task, error] { return a.tasks(ctx, order, round) },
		Move: func(ctx context.Context, task mover.Task, spend func(uint64)) error {
			err := a.move(ctx, order, task.Pin, spend)
			round.noteError(task.Pin, err)
			return err
		},
		Done: func(failed int) { a.finishRound(order, round, failed) }}
}

func (a *adopting) tasks(ctx context.Context, order api.PolicyOrder, round *round) iter.Seq2[mover.Task, error] {
	return func(yield func(mover.Task, error) bool) {
		for page, err := range a.c.pages(ctx, api.PinFilter{}) {
			if err != nil {
				yield(mover.Task{}, err)
				return
			}
			consider, resting := a.c.pins.Consider(), a.c.peers.Resting()
			for _, pin := range page {
				due, waits := needsChange(order, consider, resting, pin)
				round.count(due, waits)
				if due && !yield(mover.Task{Pin: pin, Live: calm + len(pin.Allocations)}, nil) {
					return
				}
			}
			if len(page) == heldPage {
				backoff.Sleep(ctx, excessPause)
			}
		}
	}
}

// needsChange reports whether a pin must change now (due) or after a holder's maintenance (waits).
func needsChange(order api.PolicyOrder, consider func(api.Pin) (allocator.Decision, error), resting map[peer.ID]bool, pin api.Pin) (due, waits bool) {
	if _, changes := order.Adapt(pin); changes {
		return true, false
	}
	decision, err := spread(order, consider, pin)
	if err != nil || len(decision.Misplaced) == 0 {
		return false, false // repair reports the error
	}
	waits = slices.ContainsFunc(decision.Misplaced, func(id peer.ID) bool { return resting[id] })
	return !waits, waits
}

// spread returns the placement of a pin under the policy's SpreadBy. It skips pins with their own
// constraints, which constraintSource handles, and MFS roots, which stay on their peer.
func spread(order api.PolicyOrder, consider func(api.Pin) (allocator.Decision, error), pin api.Pin) (allocator.Decision, error) {
	if pin.IsEverywhere() || pin.Places() || pin.IsFiles() || len(order.SpreadBy) == 0 {
		return allocator.Decision{}, nil
	}
	pin.SpreadBy = order.SpreadBy
	return consider(pin)
}

// finishRound schedules the next round, or ends the order if all pins follow the policy.
func (a *adopting) finishRound(order api.PolicyOrder, round *round, failed int) {
	due, waits := round.counts()
	switch {
	case due == 0 && failed == 0 && waits == 0:
		ctx, cancel := context.WithTimeout(context.Background(), drainRetry)
		defer cancel()
		if err := a.c.end(ctx, order, "all pins follow the defaults"); err != nil {
			a.c.logger.Warn("cannot record the end of the policy change; will retry", "err", err)
		}
		a.nextRound = time.Now().Add(drainPause)
	case due > 0 && failed == 0:
		a.nextRound, a.retryDelay = time.Now().Add(drainPause), drainPause
	default:
		a.nextRound, a.retryDelay = time.Now().Add(a.retryDelay), min(4*a.retryDelay, drainRetryMost)
	}
}

// move applies the policy's options to a pin and then moves it to better spread holders, if any.
func (a *adopting) move(ctx context.Context, order api.PolicyOrder, pin api.Pin, spend func(uint64)) error {
	adapted := a.adapt(ctx, order, pin, spend)
	if adapted != nil && !errors.Is(adapted, agreement.ErrNothingToDo) {
		return adapted
	}
	err := a.c.handOver(ctx, &a.poller, func() (api.Pin, []peer.ID, error) { return a.addHolders(ctx, order, pin.Cid, spend) }, func(api.GlobalPinInfo) {})
	if errors.Is(err, agreement.ErrNothingToDo) {
		return adapted
	}
	return err
}

// adapt applies the policy's options to a pin and adjusts its number of holders.
func (a *adopting) adapt(ctx context.Context, order api.PolicyOrder, pin api.Pin, spend func(uint64)) error {
	next, changes := order.Adapt(pin)
	if !changes {
		return agreement.ErrNothingToDo
	}
	var info api.GlobalPinInfo
	if !next.IsEverywhere() && (pin.IsEverywhere() || len(pin.Allocations) > next.ReplicationFactorMax) {
		var err error // some holders must go: keep those with a complete copy
		if info, err = a.poller.Status(ctx, pin, 0); err != nil {
			return err
		}
	}
	result, err := a.c.pins.Decide(ctx, pin.Cid, func(context.Context) (agreement.Command, error) {
		current, exists, err := a.c.state.Get(pin.Cid.Cid)
		if err != nil {
			return nil, err
		}
		next, changes := order.Adapt(current)
		if !exists || !changes || current.Revision != pin.Revision { // the next round sees the change
			return nil, agreement.ErrNothingToDo
		}
		holders := current.Allocations
		if current.IsEverywhere() {
			holders = a.c.peers.Members()
		}
		if next.Allocations = nil; !next.IsEverywhere() {
			next.Allocations = holders
			decision, err := a.c.pins.Fewer(next, func(id peer.ID) api.TrackerStatus { return info.PeerMap[id.String()].Status })
			if err != nil {
				return nil, err
			}
			next.Allocations = decision.Allocations
		}
		return state.PinCommand{Pin: next, Expect: current.Revision, RequestID: agreement.NewRequestID(), At: a.c.wall()}, nil
	})
	if err == nil {
		spend(a.c.toFetch(ctx, pin, result.Pin, 0))
	}
	return err
}

// addHolders adds better spread holders to a pin. It returns the pin and the holders to release.
func (a *adopting) addHolders(ctx context.Context, order api.PolicyOrder, id api.Cid, spend func(uint64)) (api.Pin, []peer.ID, error) {
	var current api.Pin
	var leaving []peer.ID
	result, err := a.c.pins.Decide(ctx, id, func(context.Context) (agreement.Command, error) {
		pin, exists, err := a.c.state.Get(id.Cid)
		if current, leaving = pin, nil; err != nil {
			return nil, err
		}
		if !exists {
			return nil, agreement.ErrNothingToDo
		}
		decision, err := spread(order, a.c.pins.Consider(), pin)
		if err != nil {
			return nil, err
		}
		if leaving = decision.Misplaced; len(leaving) == 0 || len(decision.Added) == 0 { // or they were added earlier
			return nil, agreement.ErrNothingToDo
		}
		pin.Allocations = decision.Allocations
		return state.PinCommand{Pin: pin, Expect: pin.Revision, RequestID: agreement.NewRequestID(), At: a.c.wall()}, nil
	})
	switch {
	case err == nil:
		spend(a.c.toFetch(ctx, current, result.Pin, 0))
		current = result.Pin
	case !errors.Is(err, agreement.ErrNothingToDo) || len(leaving) == 0:
		return api.Pin{}, nil, err
	}
	return current, leaving, nil
}
