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
)

const doubtParallel = 8

// doubts is the part of a leader that goes by what peers could not show.
type doubts struct{ *Duties }

// Proofs has other peers show what they say they have.
type Proofs interface {
	Shows(ctx context.Context, pin api.Pin, holder peer.ID) bool
}

// doubting gives another holder to pins of which one says that it has them, and could not
// show it. That one stays beside the others until all of these have shown the pin: a doubt
// may be wrong. See docs/internals/decisions/storage-proofs.md.
type doubting struct {
	c     doubts
	looks looks
	again time.Time
}

func newDoubting(c *Duties) *doubting {
	return &doubting{c: doubts{c}, looks: looks{ask: c.statuses.StatusOf}}
}

// Due is the pins with a doubted copy for which others would be chosen by now if its
// holder were lost. A few at most are doubted at a time.
func (d *doubting) Due() *mover.Work {
	if time.Now().Before(d.again) {
		return nil
	}
	var tasks []mover.Task
	for _, doubt := range d.c.peers.OwnDoubts() {
		pin, wait, err := d.c.doubted(doubt)
		known := slices.ContainsFunc(tasks, func(t mover.Task) bool { return t.Pin.Cid.Equals(doubt.Cid.Cid) })
		if err == nil && wait == 0 && pin.Cid.Defined() && !known {
			tasks = append(tasks, mover.Task{Pin: pin, Live: d.c.credible(pin)})
		}
	}
	if len(tasks) == 0 {
		return nil
	}
	return &mover.Work{Why: "copies that were not shown", Stands: func() bool { return true }, Move: d.move, AtOnce: doubtParallel, Totals: &d.c.unproven,
		Tasks: func(context.Context) iter.Seq2[mover.Task, error] {
			return func(yield func(mover.Task, error) bool) {
				for _, task := range tasks {
					if !yield(task, nil) {
						return
					}
				}
			}
		},
		Done: func(int) { d.again = time.Now().Add(repairRetry) }}
}

// waits is for as long as nothing moves because of a doubt.
const waits = time.Duration(1<<63 - 1)

// doubted returns the pin of a doubt, undefined if its holder has not to have it any more,
// and for how long it waits for the usual patience of repair.
func (c doubts) doubted(d api.Doubt) (pin api.Pin, wait time.Duration, err error) {
	pin, exists, err := c.state.Get(d.Cid.Cid)
	switch {
	case err != nil || !exists || pin.IsEverywhere() || !pin.AllocatedTo(d.Peer):
		return api.Pin{}, 0, err
	case !c.peers.Rests(d.Peer).Until.IsZero():
		return pin, waits, nil
	case c.credible(pin) < pin.ReplicationFactorMin:
		return pin, 0, nil
	case c.peers.Paused():
		return pin, waits, nil
	}
	return pin, max(0, c.cfg.BelowMaxGrace-c.wall().Sub(d.Since)), nil
}

// credible counts the copies of a pin that are on live peers and not doubted.
func (c doubts) credible(pin api.Pin) int {
	lost, doubted := c.lostHolders(), c.peers.Doubted(pin.Cid, pin.Allocations)
	return len(slices.DeleteFunc(slices.Clone(pin.Allocations), func(id peer.ID) bool {
		return slices.Contains(lost, id) || slices.Contains(doubted, id)
	}))
}

// questioned says whether a holder of a pin is said not to have it, be it by one peer, or this
// one has not found out yet.
func (c doubts) questioned(pin api.Pin) bool {
	for _, said := range c.peers.Accused() {
		if slices.ContainsFunc(said, func(d api.Doubt) bool { return d.Cid.Equals(pin.Cid.Cid) && pin.AllocatedTo(d.Peer) }) {
			return true
		}
	}
	return c.peers.Suspected(pin.Cid, pin.Allocations)
}

// move gives a pin another holder, or, when there are enough, takes it from the one that is
// doubted.
func (d *doubting) move(ctx context.Context, task mover.Task, spend func(uint64)) error {
	var current api.Pin
	result, err := d.c.pins.Decide(ctx, task.Pin.Cid, func(ctx context.Context) (agreement.Command, error) {
		pin, exists, err := d.c.state.Get(task.Pin.Cid.Cid)
		if current = pin; err != nil {
			return nil, err
		}
		if !exists || pin.IsEverywhere() {
			return nil, agreement.ErrNothingToDo
		}
		return d.c.pins.Replace(ctx, pin, nil, false)
	})
	if !errors.Is(err, agreement.ErrNothingToDo) {
		if err == nil {
			spend(d.c.toFetch(ctx, current, result.Pin, 0))
		}
		return err
	}
	return d.release(ctx, current)
}

// release takes a pin from those that are doubted when all others that it shall have are
// whole, and have shown it. Where there are not so many, nobody goes.
func (d *doubting) release(ctx context.Context, pin api.Pin) error {
	doubted := d.c.peers.Doubted(pin.Cid, pin.Allocations)
	others := slices.DeleteFunc(slices.Clone(pin.Allocations), func(id peer.ID) bool { return slices.Contains(doubted, id) })
	if len(doubted) == 0 || len(others) < pin.ReplicationFactorMax {
		return agreement.ErrNothingToDo
	}
	info, err := d.looks.at(ctx, pin, 0)
	if err != nil {
		return err
	}
	for _, id := range others {
		if info.PeerMap[id.String()].Status != api.StatusPinned || !d.c.proofs.Shows(ctx, pin, id) {
			return agreement.ErrNothingToDo
		}
	}
	if err = d.c.release(ctx, pin, doubted); errors.Is(err, errChanged) {
		return agreement.ErrNothingToDo
	}
	return err
}

// told says of the copies that are doubted what is done about it, and how many there
// are.
func (c doubts) told() (pins uint64, text []string) {
	for _, doubt := range c.peers.OwnDoubts() {
		pin, wait, err := c.doubted(doubt)
		if err != nil || !pin.Cid.Defined() {
			continue
		}
		if pins++; len(text) < problemsKept {
			text = append(text, fmt.Sprintf("%s has not shown that it has %s since %s; %s", c.peers.Called(doubt.Peer), pin.Cid,
				doubt.Since.UTC().Format(time.RFC3339), c.remedy(pin, wait)))
		}
	}
	return pins, text
}

// remedy says what becomes of a pin with a doubted copy.
func (c doubts) remedy(pin api.Pin, wait time.Duration) string {
	switch {
	case wait == waits:
		return "nothing moves before the end of a maintenance"
	case wait > 0:
		return fmt.Sprintf("it has its minimum without that, and another copy is made in %s", wait.Round(time.Second))
	case c.credible(pin) < pin.ReplicationFactorMax:
		return "another copy is made as soon as a peer can take it"
	}
	return "another copy is being made"
}
