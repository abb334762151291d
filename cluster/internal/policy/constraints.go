package policy

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
)

const (
	constraintsVersion  = 3 // the command version that introduced constraints
	constraintsInterval = 15 * time.Second
)

// constraintSource moves pins with placement constraints (require, avoid, spread_by) to peers that
// satisfy them. A pin is placed as well as possible when it is written, but peers and tags change.
// As in a drain, no holder is released before the others have the pin.
type constraintSource struct {
	*Enforcer
	nextRound time.Time
}

// Due returns the pins whose placement can be improved. No event signals that, so it scans the
// pinset and then pauses for at least ten times as long as the scan took.
func (s *constraintSource) Due() *mover.Work {
	if s.State.Version() < constraintsVersion || time.Now().Before(s.nextRound) || s.Peers.Paused() {
		return nil
	}
	if _, undecided := s.Pins.Look(nil); undecided { // some peers have not reported their tags yet
		return nil
	}
	unmet := &violations{}
	var scan time.Duration
	work := &mover.Work{Why: "placement constraints", Stands: func() bool { return !s.Peers.Paused() },
		Move: s.move, AtOnce: maxParallel, Totals: &s.ConstraintTotals,
		Tasks: func(ctx context.Context) iter.Seq2[mover.Task, error] { return s.tasks(ctx, unmet) },
		Done: func(int) {
			s.violations.Store(unmet)
			s.nextRound = time.Now().Add(max(constraintsInterval, 10*scan))
		}}
	work.Tasks = relocate.TimeScan(work.Tasks, &scan)
	return work
}

func (s *constraintSource) tasks(ctx context.Context, unmet *violations) iter.Seq2[mover.Task, error] {
	return func(yield func(mover.Task, error) bool) {
		for page, err := range s.Relocator.SlowPages(ctx, api.PinFilter{}) {
			if err != nil {
				yield(mover.Task{}, err)
				return
			}
			consider, resting := s.Pins.Consider(), s.Peers.Resting()
			s.noteCrowded(page, &unmet.crowded)
			for _, pin := range page {
				if !s.handles(pin) && !(pin.IsEverywhere() && pin.HasTags()) { // an earlier release accepted that
					continue
				}
				decision, err := consider(pin)
				if err != nil { // repair reports the error
					continue
				}
				if len(decision.Unmet) > 0 {
					if unmet.pins++; unmet.pins == 1 {
						unmet.cid = owner.Of(s.State, pin).Cid
						unmet.first = fmt.Sprintf("%s on %s", owner.Describe(s.State, pin.Cid), s.Peers.Called(decision.Unmet[0]))
					}
				}
				if slices.ContainsFunc(decision.Misplaced, func(id peer.ID) bool { return resting[id] }) {
					continue
				}
				if len(decision.Added)+len(decision.Misplaced) > 0 && !yield(mover.Task{Pin: pin, Live: len(pin.Allocations)}, nil) {
					return
				}
			}
		}
	}
}

// handles reports whether a pin has constraints or is a coded shard, whose stripe survives the loss of a failure
// domain only if it is spread evenly. A shard with an absent or suspected holder is left to repair.
func (s *constraintSource) handles(pin api.Pin) bool {
	if form := layout.Of(pin); form.PlacedByPolicy() || !form.Constrained() {
		return form.Constrained()
	}
	return s.holdersStay(pin)
}

// holdersStay reports whether neither repair nor a drain has a reason to replace a holder of the pin.
func (e *Enforcer) holdersStay(pin api.Pin) bool {
	return !e.Peers.Suspected(pin.Cid, pin.Allocations) && !slices.ContainsFunc(pin.Allocations, func(id peer.ID) bool {
		view, known := e.Peers.View(id)
		return !known || view.State != api.PeerUp || e.Peers.Draining(id)
	})
}

// move hands a pin over to peers that satisfy its constraints.
func (s *constraintSource) move(ctx context.Context, task mover.Task, spend func(uint64)) error {
	return s.Relocator.HandOver(ctx, func() (api.Pin, []peer.ID, error) { return s.addHolders(ctx, task.Pin, spend) },
		func(info api.GlobalPinInfo) { s.Relocator.Account(nil, task.Pin, info, spend) })
}

// addHolders adds holders that satisfy the constraints. It returns the pin and the holders to release.
func (s *constraintSource) addHolders(ctx context.Context, pin api.Pin, spend func(uint64)) (api.Pin, []peer.ID, error) {
	unconstrained := func(pin api.Pin) bool { return !pin.Cid.Defined() || !s.handles(pin) }
	current, err := s.Relocator.Reallocate(ctx, pin.Cid, unconstrained, spend)
	if err != nil && (!errors.Is(err, agreement.ErrNothingToDo) || unconstrained(current)) {
		return api.Pin{}, nil, err
	}
	decision, err := s.Pins.Consider()(current)
	return current, decision.Misplaced, err
}

// violations counts the pins of one scan whose constraints no available peer satisfies.
type violations struct {
	pins  int
	cid   api.Cid // of the first
	first string

	crowded crowdedPins
}

// Conditions returns the alerts about pins that violate their constraints or have crowded stripes, if any.
func (e *Enforcer) Conditions() []api.Condition {
	v := e.violations.Load()
	if v == nil {
		return nil
	}
	return append(v.conditions(), v.crowded.conditions()...)
}

func (v *violations) conditions() []api.Condition {
	if v.pins == 0 {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertPlacement, Count: uint64(v.pins), Cids: api.NewCidList(v.cid), Detail: fmt.Sprintf(
		"pins on peers that violate their require or avoid tags, because too few peers satisfy them: %d. First: %s", v.pins, v.first)})
}

// Violations returns how many pins violate their constraints, and describes the first.
func (e *Enforcer) Violations() (pins int, first string) {
	if v := e.violations.Load(); v != nil {
		return v.pins, v.first
	}
	return 0, ""
}
