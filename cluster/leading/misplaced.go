package leading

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
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	wishesSince       = 3 // the version of the log's commands that brought them
	misplacedParallel = 64
	misplacedPause    = 15 * time.Second
)

// misplaced moves pins that say what their holders' tags shall be (require, avoid,
// spread_by) to peers that comply, when there are any: a pin is placed as well as can
// be at the moment, and peers and tags change. Like draining it takes a pin from
// nobody before the others have it.
type misplaced struct {
	c     *Duties
	looks looks
	again time.Time
}

func newMisplaced(c *Duties) *misplaced {
	return &misplaced{c: c, looks: looks{ask: c.statuses.StatusOf}}
}

// Due is the pins whose holders could comply better. Nothing tells when that is so,
// and the whole pinset is read for it, so the pause is longer than the reading.
func (m *misplaced) Due() *mover.Work {
	begun := time.Now()
	if m.c.state.Version() < wishesSince || begun.Before(m.again) || m.c.peers.Paused() {
		return nil
	}
	if _, undecided := m.c.pins.Look(nil); undecided { // who complies is not known yet
		return nil
	}
	unmet := &shortage{}
	return &mover.Work{Why: "tags that pins wish for", Stands: func() bool { return !m.c.peers.Paused() }, Move: m.move, AtOnce: misplacedParallel, Totals: &m.c.wished,
		Tasks: func(ctx context.Context) iter.Seq2[mover.Task, error] { return m.tasks(ctx, unmet) },
		Done: func(int) {
			m.c.repairs.unmet.found("", unmet)
			m.again = time.Now().Add(max(misplacedPause, 10*time.Since(begun)))
		}}
}

func (m *misplaced) tasks(ctx context.Context, unmet *shortage) iter.Seq2[mover.Task, error] {
	return func(yield func(mover.Task, error) bool) {
		for page, err := range m.c.pages(ctx, api.PinFilter{}) {
			if err != nil {
				yield(mover.Task{}, err)
				return
			}
			consider, resting := m.c.pins.Consider(), m.c.peers.Resting()
			for _, pin := range page {
				if !pin.Places() || pin.IsEverywhere() {
					continue
				}
				decision, err := consider(pin)
				if err != nil { // repair tells of it
					continue
				}
				if len(decision.Unmet) > 0 {
					unmet.add(fmt.Sprintf("%s on %s", pin.Cid, m.c.peers.Called(decision.Unmet[0])))
				}
				if slices.ContainsFunc(decision.Misplaced, func(id peer.ID) bool { return resting[id] }) {
					continue
				}
				if len(decision.Added)+len(decision.Misplaced) > 0 && !yield(mover.Task{Pin: pin, Live: len(pin.Allocations)}, nil) {
					return
				}
			}
			if len(page) == heldPage {
				backoff.Sleep(ctx, excessPause)
			}
		}
	}
}

// move gives a pin to peers that comply, and takes it from those that do not.
func (m *misplaced) move(ctx context.Context, task mover.Task, spend func(uint64)) error {
	return m.c.handOver(ctx, &m.looks, func() (api.Pin, []peer.ID, error) { return m.share(ctx, task.Pin, spend) },
		func(info api.GlobalPinInfo) { m.c.account(nil, info, spend) })
}

// share gives a pin further holders, and returns it as it is then, with those that it
// shall leave.
func (m *misplaced) share(ctx context.Context, pin api.Pin, spend func(uint64)) (api.Pin, []peer.ID, error) {
	var current api.Pin
	result, err := m.c.pins.Decide(ctx, pin.Cid, func(ctx context.Context) (agreement.Command, error) {
		var exists bool
		var err error
		current, exists, err = m.c.state.Get(pin.Cid.Cid)
		if err != nil {
			return nil, err
		}
		if !exists || current.IsEverywhere() || !current.Places() {
			current = api.Pin{}
			return nil, agreement.ErrNothingToDo
		}
		return m.c.pins.Replace(ctx, current, nil, false)
	})
	switch {
	case err == nil:
		spend(m.c.toFetch(ctx, current, result.Pin, 0))
		current = result.Pin
	case !errors.Is(err, agreement.ErrNothingToDo) || !current.Cid.Defined():
		return api.Pin{}, nil, err
	}
	decision, err := m.c.pins.Consider()(current)
	return current, decision.Misplaced, err
}
