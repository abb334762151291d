package policy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

const maxParallel = 64

// defaultsSource applies a policy to the existing pins, during one leadership term. The policy is
// in the log and the progress is in the pinset, so the next leader resumes the work and no pin
// changes twice. See docs/internals/decisions/rebalance.md.
type defaultsSource struct {
	*Enforcer
	orderSince time.Time // start time, and so the ID, of the policy change last seen
	nextRound  time.Time
	retryDelay time.Duration
}

// Due returns the pins that do not follow the policy yet.
func (s *defaultsSource) Due() *mover.Work {
	order := s.State.Policy()
	if !order.Since.Equal(s.orderSince) {
		s.orderSince, s.nextRound, s.retryDelay = order.Since, time.Time{}, relocate.RoundPause
	}
	if !order.Running() || time.Now().Before(s.nextRound) || s.Peers.Paused() {
		return nil
	}
	if _, undecided := s.Pins.Look(nil); undecided {
		return nil
	}
	round := &round{}
	s.rounds.begin(round)
	return &mover.Work{Why: "new defaults", AtOnce: maxParallel, Totals: &s.DefaultsTotals,
		Stands: func() bool {
			now := s.State.Policy()
			return now.Running() && now.Since.Equal(order.Since) && !s.Peers.Paused()
		},
		Tasks: func(ctx context.Context) iter.Seq2[mover.Task, error] { return s.tasks(ctx, order, round) },
		Move: func(ctx context.Context, task mover.Task, spend func(uint64)) error {
			err := s.move(ctx, order, task.Pin, spend)
			round.noteError(task.Pin, err)
			return err
		},
		Done: func(failed int) { s.finishRound(order, round, failed) }}
}

func (s *defaultsSource) tasks(ctx context.Context, order api.PolicyOrder, round *round) iter.Seq2[mover.Task, error] {
	return func(yield func(mover.Task, error) bool) {
		for page, err := range s.Relocator.SlowPages(ctx, api.PinFilter{}) {
			if err != nil {
				yield(mover.Task{}, err)
				return
			}
			consider, resting := s.Pins.Consider(), s.Peers.Resting()
			for _, pin := range page {
				adapted, err := s.adaptPin(order, pin)
				if err != nil {
					yield(mover.Task{}, err)
					return
				}
				due, waits := adapted.changes, false
				if !due {
					due, waits = needsMove(order, consider, resting, pin)
				}
				round.count(due, waits)
				if due && !yield(mover.Task{Pin: pin, Live: relocate.LowPriority + len(pin.Allocations)}, nil) {
					return
				}
			}
		}
	}
}

// needsMove reports whether a pin must move now (due) or after a holder's maintenance (waits).
func needsMove(order api.PolicyOrder, consider func(api.Pin) (allocator.Decision, error),
	resting map[peer.ID]bool, pin api.Pin) (due, waits bool) {
	decision, err := spread(order, consider, pin)
	if err != nil || len(decision.Misplaced) == 0 {
		return false, false // repair reports the error
	}
	waits = slices.ContainsFunc(decision.Misplaced, func(id peer.ID) bool { return resting[id] })
	return !waits, waits
}

// spread returns the placement of a pin under the policy's SpreadBy. It skips pins with their own
// constraints and coded shards, which constraintSource handles, and MFS roots, which stay on their peer.
func spread(order api.PolicyOrder, consider func(api.Pin) (allocator.Decision, error), pin api.Pin) (allocator.Decision, error) {
	if pin.IsEverywhere() || layout.Of(pin).Constrained() || pin.IsFiles() || len(order.SpreadBy) == 0 {
		return allocator.Decision{}, nil
	}
	pin.SpreadBy = order.SpreadBy
	return consider(pin)
}

// finishRound schedules the next scan, or ends the policy change if all pins follow the new defaults.
func (s *defaultsSource) finishRound(order api.PolicyOrder, round *round, failed int) {
	due, waits := round.counts()
	switch {
	case due == 0 && failed == 0 && waits == 0:
		ctx, cancel := context.WithTimeout(context.Background(), relocate.RetryDelay)
		defer cancel()
		if err := s.end(ctx, order, "all pins follow the defaults"); err != nil {
			s.Logger.Warn("cannot record the end of the policy change; will retry", "err", err)
		}
		s.nextRound = time.Now().Add(relocate.RoundPause)
	case due > 0 && failed == 0:
		s.nextRound, s.retryDelay = time.Now().Add(relocate.RoundPause), relocate.RoundPause
	default:
		s.nextRound, s.retryDelay = time.Now().Add(s.retryDelay), min(4*s.retryDelay, relocate.MaxRetryDelay)
	}
}

// move applies the policy's options to a pin and then moves it to better spread holders, if any.
func (s *defaultsSource) move(ctx context.Context, order api.PolicyOrder, pin api.Pin, spend func(uint64)) error {
	adapted := s.adapt(ctx, order, pin, spend)
	if adapted != nil && !errors.Is(adapted, agreement.ErrNothingToDo) {
		return adapted
	}
	err := s.Relocator.HandOver(ctx, func() (api.Pin, []peer.ID, error) { return s.addHolders(ctx, order, pin.Cid, spend) }, nil)
	if errors.Is(err, agreement.ErrNothingToDo) {
		return adapted
	}
	return err
}

// adapt applies the policy's options to a pin and adjusts its number of holders.
func (s *defaultsSource) adapt(ctx context.Context, order api.PolicyOrder, pin api.Pin, spend func(uint64)) error {
	adapted, err := s.adaptPin(order, pin)
	if err != nil || !adapted.changes {
		return cmp.Or(err, agreement.ErrNothingToDo)
	}
	next := &adapted.next
	if next.IsEverywhere() && next.HasTags() {
		return api.Errorf(api.CodeInvalid, "a pin on every peer cannot obey require or avoid; give it a number of replicas, or change the defaults")
	}
	var info api.GlobalPinInfo
	if !next.IsEverywhere() && (pin.IsEverywhere() || len(pin.Allocations) > next.ReplicationFactorMax) {
		// Some holders must go: keep those with a complete copy.
		if info, err = s.Relocator.Status(ctx, pin); err != nil {
			return err
		}
	}
	result, err := s.Relocator.Update(ctx, pin.Cid, func(_ context.Context, current api.Pin, exists bool) (agreement.Command, error) {
		if !exists || current.Revision != pin.Revision { // the next round sees the change
			return nil, agreement.ErrNothingToDo
		}
		holders := current.Allocations
		if current.IsEverywhere() {
			holders = s.Peers.Members()
		}
		if next.Allocations = nil; !next.IsEverywhere() {
			next.Allocations = holders
			decision, err := s.Pins.Fewer(*next, copies.In(info).ForPlacement)
			if err != nil {
				return nil, err
			}
			next.Allocations = decision.Allocations
		}
		return s.command(adapted, current), nil
	})
	if err == nil {
		spend(s.Relocator.BytesToFetch(ctx, pin, result.Pin, 0))
	}
	return err
}

// addHolders adds better spread holders to a pin. It returns the pin and the holders to release.
func (s *defaultsSource) addHolders(ctx context.Context, order api.PolicyOrder, id api.Cid, spend func(uint64)) (api.Pin, []peer.ID, error) {
	var current api.Pin
	var leaving []peer.ID
	result, err := s.Relocator.Update(ctx, id, func(_ context.Context, pin api.Pin, exists bool) (agreement.Command, error) {
		if current, leaving = pin, nil; !exists {
			return nil, agreement.ErrNothingToDo
		}
		decision, err := spread(order, s.Pins.Consider(), pin)
		if err != nil {
			return nil, err
		}
		if leaving = decision.Misplaced; len(leaving) == 0 || len(decision.Added) == 0 { // nothing to move, or the new holders were added earlier
			return nil, agreement.ErrNothingToDo
		}
		pin.Allocations = decision.Allocations
		return s.Relocator.PinCommand(pin, pin.Revision), nil
	})
	switch {
	case err == nil:
		spend(s.Relocator.BytesToFetch(ctx, current, result.Pin, 0))
		current = result.Pin
	case !errors.Is(err, agreement.ErrNothingToDo) || len(leaving) == 0:
		return api.Pin{}, nil, err
	}
	return current, leaving, nil
}

// round counts the results of one scan of the pinset.
type round struct {
	mu                  sync.Mutex
	checked, due, waits uint64
	failed              uint64
	firstError          string // CID and error of the first pin that failed
}

func (r *round) count(due, waits bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.checked++
	if due {
		r.due++
	}
	if waits {
		r.waits++
	}
}

func (r *round) noteError(pin api.Pin, err error) {
	if err == nil || errors.Is(err, agreement.ErrNothingToDo) || errors.Is(err, context.Canceled) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failed++; r.failed == 1 {
		r.firstError = fmt.Sprintf("%s: %v", pin.Cid, err)
	}
}

func (r *round) counts() (due, waits uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.due, r.waits
}

// rounds holds the counts of the current and the previous scan of the running policy change.
type rounds struct {
	mu                sync.Mutex
	current, previous *round
}

func (rs *rounds) begin(r *round) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.current, rs.previous = r, rs.current
}

func (rs *rounds) forget() {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.current, rs.previous = nil, nil
}

// status returns how many pins the current round has checked, and what blocks the others.
func (rs *rounds) status() (checked uint64, note string) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range []*round{rs.previous, rs.current} { // the newer round takes precedence
		if r == nil {
			continue
		}
		r.mu.Lock()
		checked = r.checked
		switch {
		case r.failed > 0:
			note = fmt.Sprintf("pins that could not be changed yet and will be retried: %d. First: %s", r.failed, r.firstError)
		case r.waits > 0:
			note = fmt.Sprintf("%d pins are waiting for the maintenance of their holders to end", r.waits)
		}
		r.mu.Unlock()
	}
	return checked, note
}
