package policy

import (
	"context"
	"errors"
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
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	spreadInterval = 5 * time.Second // between two rounds
	// spreadBytesPerSecond applies while repair has no byte limit, because these moves cross zones, and an upgrade or
	// a new zone starts them for most pins without an operator's request.
	spreadBytesPerSecond = 32 << 20
)

// spreadSource restores the cluster's spread for the pins that have none of their own.
type spreadSource struct {
	*Enforcer
	misplaced func() bool
	nextRound time.Time

	mu       sync.Mutex
	nextMove time.Time // under spreadBytesPerSecond
}

// SpreadSource returns the moves that restore the cluster's spread, for a new leadership term. It scans the pinset
// only while misplaced reports that some pin needs one.
func (e *Enforcer) SpreadSource(misplaced func() bool) mover.Source {
	return &spreadSource{Enforcer: e, misplaced: misplaced}
}

// Due returns the pins that can be spread better. A running policy change makes the same moves.
func (s *spreadSource) Due() *mover.Work {
	stands := func() bool { return !s.Peers.Paused() && !s.State.Policy().Running() }
	if !s.misplaced() || time.Now().Before(s.nextRound) || !stands() {
		return nil
	}
	return &mover.Work{Why: "spread over failure domains", Stands: stands, Tasks: s.tasks, Move: s.move,
		AtOnce: maxParallel, Totals: &s.ConstraintTotals,
		Done: func(failed int) {
			if s.nextRound = time.Now().Add(spreadInterval); failed > 0 {
				s.nextRound = time.Now().Add(relocate.RetryDelay)
			}
		}}
}

func (s *spreadSource) tasks(ctx context.Context) iter.Seq2[mover.Task, error] {
	return func(yield func(mover.Task, error) bool) {
		for page, err := range s.Relocator.SlowPages(ctx, api.PinFilter{}) {
			if err != nil {
				yield(mover.Task{}, err)
				return
			}
			consider := s.Pins.Consider()
			for _, pin := range page {
				if _, due := s.plan(pin, consider); due && !yield(mover.Task{Pin: pin, Live: relocate.LowPriority}, nil) {
					return
				}
			}
		}
	}
}

// plan returns the better placement of a pin, unless it is left to repair, a drain, a rebalance or constraintSource,
// or a holder is in maintenance.
func (s *spreadSource) plan(pin api.Pin, consider func(api.Pin) (allocator.Decision, error)) (_ allocator.Decision, due bool) {
	decision, better := s.Relocator.BetterSpread(pin, consider)
	resting := func(id peer.ID) bool { return !s.Peers.Rests(id).Until.IsZero() }
	return decision, better && len(pin.SpreadBy) == 0 && s.holdersStay(pin) && !s.Relocator.Rebalancing(pin) &&
		!slices.ContainsFunc(pin.Allocations, resting)
}

func (s *spreadSource) move(ctx context.Context, task mover.Task, spend func(uint64)) error {
	if decision, due := s.plan(task.Pin, s.Pins.Consider()); due && len(decision.Added) > 0 {
		info, err := s.Relocator.Status(ctx, task.Pin)
		if err != nil {
			return err
		}
		reports := copies.In(info)
		if !reports.HasCopy() { // content that may not exist must not delay the other moves
			return agreement.ErrNothingToDo
		}
		if decision, due = s.plan(task.Pin, s.Pins.Consider()); !due { // now with its size
			return agreement.ErrNothingToDo
		}
		if added := s.withoutFormerHolders(task.Pin, decision.Added); len(added) > 0 &&
			!s.pace(ctx, uint64(len(added))*layout.Of(task.Pin).Stored(reports.Bytes)) {
			return ctx.Err()
		}
	}
	return s.Relocator.HandOver(ctx, func() (api.Pin, []peer.ID, error) { return s.addHolders(ctx, task.Pin.Cid, spend) },
		func(info api.GlobalPinInfo) { s.Relocator.Account(nil, task.Pin, info, spend) })
}

// withoutFormerHolders leaves out the peers that an outage has taken the pin from. They have its blocks until their
// next GC, and otherwise fetch no more than the repair did.
func (s *spreadSource) withoutFormerHolders(pin api.Pin, ids []peer.ID) []peer.ID {
	for _, former := range s.State.Former(pin.Cid.Cid) {
		if former.Reason == "" {
			ids = relocate.Without(ids, []peer.ID{former.Peer})
		}
	}
	return ids
}

// pace waits until a move of some bytes may start, and returns false if ctx ends first.
func (s *spreadSource) pace(ctx context.Context, bytes uint64) bool {
	for !s.Relocator.LimitsBytes() {
		s.mu.Lock()
		wait := time.Until(s.nextMove)
		if wait <= 0 {
			s.nextMove = time.Now().Add(time.Duration(float64(bytes) / spreadBytesPerSecond * float64(time.Second)))
		}
		s.mu.Unlock()
		if wait <= 0 || !backoff.Sleep(ctx, min(wait, time.Second)) {
			break
		}
	}
	return ctx.Err() == nil
}

// addHolders adds the better holders of a pin, unless that is done. It returns the pin and the holders to release.
func (s *spreadSource) addHolders(ctx context.Context, id api.Cid, spend func(uint64)) (api.Pin, []peer.ID, error) {
	var current api.Pin
	result, err := s.Relocator.Update(ctx, id, func(ctx context.Context, pin api.Pin, _ bool) (agreement.Command, error) {
		current = pin
		if decision, due := s.plan(pin, s.Pins.Consider()); !due || len(decision.Added) == 0 {
			return nil, agreement.ErrNothingToDo
		}
		command, err := s.Relocator.Pins.Replace(ctx, s.Relocator.WithSpread(pin), nil, false) // it checks that the pin fits
		moved, changes := command.(state.PinCommand)
		if !changes {
			return nil, err
		}
		pin.Allocations = moved.Pin.Allocations
		return s.Relocator.PinCommand(pin, pin.Revision), nil
	})
	if err == nil {
		spend(s.Relocator.BytesToFetch(ctx, current, result.Pin, 0))
		current = result.Pin
	} else if !errors.Is(err, agreement.ErrNothingToDo) {
		return api.Pin{}, nil, err
	}
	decision, due := s.plan(current, s.Pins.Consider())
	if !due || len(decision.Added) > 0 { // no holder goes before its replacement is allocated
		return api.Pin{}, nil, agreement.ErrNothingToDo
	}
	return current, decision.Misplaced, nil
}
