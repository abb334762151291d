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
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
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
	poller    *relocate.Poller
	nextRound time.Time
}

// Due returns the pins whose placement can be improved. No event signals that, so it scans the
// pinset and then pauses for at least ten times as long as the scan took.
func (m *constraintSource) Due() *mover.Work {
	start := time.Now()
	if m.State.Version() < constraintsVersion || start.Before(m.nextRound) || m.Peers.Paused() {
		return nil
	}
	if _, undecided := m.Pins.Look(nil); undecided { // some peers have not reported their tags yet
		return nil
	}
	unmet := &violations{}
	return &mover.Work{Why: "placement constraints", Stands: func() bool { return !m.Peers.Paused() }, Move: m.move, AtOnce: maxParallel, Totals: &m.ConstraintTotals,
		Tasks: func(ctx context.Context) iter.Seq2[mover.Task, error] { return m.tasks(ctx, unmet) },
		Done: func(int) {
			m.violations.Store(unmet)
			m.nextRound = time.Now().Add(max(constraintsInterval, 10*time.Since(start)))
		}}
}

func (m *constraintSource) tasks(ctx context.Context, unmet *violations) iter.Seq2[mover.Task, error] {
	return func(yield func(mover.Task, error) bool) {
		for page, err := range m.Relocator.Pages(ctx, api.PinFilter{}) {
			if err != nil {
				yield(mover.Task{}, err)
				return
			}
			consider, resting := m.Pins.Consider(), m.Peers.Resting()
			for _, pin := range page {
				if !pin.Places() || pin.IsEverywhere() {
					continue
				}
				decision, err := consider(pin)
				if err != nil { // repair reports the error
					continue
				}
				if len(decision.Unmet) > 0 {
					if unmet.pins++; unmet.pins == 1 {
						unmet.first = fmt.Sprintf("%s on %s", pin.Cid, m.Peers.Called(decision.Unmet[0]))
					}
				}
				if slices.ContainsFunc(decision.Misplaced, func(id peer.ID) bool { return resting[id] }) {
					continue
				}
				if len(decision.Added)+len(decision.Misplaced) > 0 && !yield(mover.Task{Pin: pin, Live: len(pin.Allocations)}, nil) {
					return
				}
			}
			if len(page) == relocate.PageSize {
				backoff.Sleep(ctx, relocate.PagePause)
			}
		}
	}
}

// move hands a pin over to peers that satisfy its constraints.
func (m *constraintSource) move(ctx context.Context, task mover.Task, spend func(uint64)) error {
	return m.Relocator.HandOver(ctx, m.poller, func() (api.Pin, []peer.ID, error) { return m.addHolders(ctx, task.Pin, spend) },
		func(info api.GlobalPinInfo) { m.Relocator.Account(nil, info, spend) })
}

// addHolders adds holders that satisfy the constraints. It returns the pin and the holders to release.
func (m *constraintSource) addHolders(ctx context.Context, pin api.Pin, spend func(uint64)) (api.Pin, []peer.ID, error) {
	var current api.Pin
	result, err := m.Pins.Decide(ctx, pin.Cid, func(ctx context.Context) (agreement.Command, error) {
		var exists bool
		var err error
		current, exists, err = m.State.Get(pin.Cid.Cid)
		if err != nil {
			return nil, err
		}
		if !exists || current.IsEverywhere() || !current.Places() {
			current = api.Pin{}
			return nil, agreement.ErrNothingToDo
		}
		return m.Pins.Replace(ctx, current, nil, false)
	})
	switch {
	case err == nil:
		spend(m.Relocator.BytesToFetch(ctx, current, result.Pin, 0))
		current = result.Pin
	case !errors.Is(err, agreement.ErrNothingToDo) || !current.Cid.Defined():
		return api.Pin{}, nil, err
	}
	decision, err := m.Pins.Consider()(current)
	return current, decision.Misplaced, err
}

// violations counts the pins of one scan whose constraints no available peer satisfies.
type violations struct {
	pins  int
	first string
}

// Violations returns how many pins violate their constraints, and describes the first.
func (e *Enforcer) Violations() (pins int, first string) {
	if v := e.violations.Load(); v != nil {
		return v.pins, v.first
	}
	return 0, ""
}
