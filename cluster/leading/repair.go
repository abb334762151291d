package leading

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	repairParallel = 64
	repairRetry    = 15 * time.Second
	topUpPause     = 15 * time.Second
	topUpRetry     = 2 * time.Minute // some found no place
)

// repair keeps the replicas when peers fail, in one term of leadership. The pins
// of all lost peers are one queue. What is lost is looked at again all the while:
// a peer that returns keeps what was not moved yet, and another loss is
// considered at once.
type repair struct {
	c      *Duties
	done   map[peer.ID]repaired
	usable int // most peers that could take replicas at a time, in this term
	// again is when to look next for pins with too few replicas: one that is made while a
	// peer is away for a moment may have.
	again time.Time
}

func newRepair(c *Duties) *repair { return &repair{c: c, done: map[peer.ID]repaired{}} }

// urgency says what shall be moved away from a lost peer by now.
type urgency int

const (
	// nothing: the peer is in maintenance, and what it holds waits for it. That does not
	// count as live, so that the loss of another peer is as urgent as it is.
	nothing      urgency = iota
	belowMinimum         // pins that have fewer live replicas than they must
	everyPin
)

// losses are the peers that hold replicas and were away for longer than the
// grace period.
type losses map[peer.ID]loss

type loss struct {
	since   time.Time // zero: the peer left for good
	urgency urgency
	empty   bool // it had nothing that others lack
}

// live counts the holders of a pin that are not lost.
func (l losses) live(pin api.Pin) int {
	live := 0
	for _, holder := range pin.Allocations {
		if _, lost := l[holder]; !lost {
			live++
		}
	}
	return live
}

// held counts the holders of a pin whose copies count: those in maintenance keep theirs.
func (l losses) held(pin api.Pin) int {
	held := 0
	for _, holder := range pin.Allocations {
		if l[holder].urgency == nothing {
			held++
		}
	}
	return held
}

// affects says whether a pin shall be moved away from one of some lost peers.
func (l losses) affects(pin api.Pin, live int, due []peer.ID) bool {
	return !pin.IsEverywhere() && slices.ContainsFunc(due, func(id peer.ID) bool {
		return pin.AllocatedTo(id) && (l[id].urgency == everyPin || live < pin.ReplicationFactorMin)
	})
}

// repaired is what was done for a lost peer.
type repaired struct {
	loss
	retry time.Time // when to look again, if some pins found no place
}

// Due is the pins of lost peers, and then those with too few replicas.
func (r *repair) Due() *mover.Work {
	lost := r.lost()
	r.c.repairs.see(lost)
	if len(lost) == 0 {
		r.c.repairs.short.found(lostPeers, &shortage{})
	}
	maps.DeleteFunc(r.done, func(id peer.ID, _ repaired) bool {
		_, still := lost[id]
		return !still // it came back, or nothing is left to do for it
	})
	now := time.Now()
	var due []peer.ID
	for id, loss := range lost {
		last := r.done[id]
		if loss.urgency == nothing {
			continue
		}
		if last.since.Equal(loss.since) && last.urgency >= loss.urgency && (last.retry.IsZero() || now.Before(last.retry)) {
			continue
		}
		due = append(due, id)
	}
	if len(due) > 0 {
		slices.Sort(due)
		return r.replace(due, lost)
	}
	return r.topUp(lost)
}

// lost returns who is lost now. Nobody is within the grace period (INV-CALM). What a
// maintenance holds back is in docs/internals/decisions/repair.md.
func (r *repair) lost() losses {
	members := r.c.peers.Members()
	views := r.c.monitor.View()
	most := everyPin
	if r.c.peers.Paused() {
		most = belowMinimum
	}
	lost := losses{}
	for id, pins := range r.c.state.Stats().Peers {
		if pins == 0 {
			continue
		}
		if !slices.Contains(members, id) {
			lost[id] = loss{urgency: most, empty: r.c.seats.LeftNothing(id)}
			continue
		}
		i := slices.IndexFunc(views, func(v api.PeerView) bool { return v.Report.Peer == id })
		if i < 0 || !views[i].State.Lost() {
			continue
		}
		switch down := time.Since(views[i].Since); {
		case down >= r.c.cfg.BelowMinGrace && !r.c.peers.Rests(id).Until.IsZero():
			lost[id] = loss{since: views[i].Since}
		case down >= r.c.cfg.BelowMaxGrace:
			lost[id] = loss{since: views[i].Since, urgency: most}
		case down >= r.c.cfg.BelowMinGrace:
			lost[id] = loss{since: views[i].Since, urgency: belowMinimum}
		}
	}
	return lost
}

// changed says whether others are lost by now. A peer that has nothing left to
// move does not count.
func (r *repair) changed(lost losses) bool {
	now := r.lost()
	for id, loss := range now {
		if before, known := lost[id]; !known || before.urgency != loss.urgency || !before.since.Equal(loss.since) {
			return true
		}
	}
	pins := r.c.state.Stats().Peers
	for id := range lost {
		if _, still := now[id]; !still && pins[id] > 0 {
			return true
		}
	}
	return false
}

// The reasons for which repair looks at pins.
const (
	lostPeers      = "lost peers"
	tooFewReplicas = "too few replicas"
)

// work is what all that repair wants has in common. When it is done, the pins that
// found no place are told, and then done is called.
func (r *repair) work(why string, lost losses, done func(failed int)) *mover.Work {
	short, totals, paused := &shortage{}, &r.c.repairs.totals, r.c.peers.Paused()
	if why == tooFewReplicas {
		totals = &r.c.repairs.shortTotals
	}
	return &mover.Work{Why: why, Stands: func() bool { return !r.changed(lost) && r.c.peers.Paused() == paused }, AtOnce: repairParallel, Totals: totals,
		Move: func(ctx context.Context, task mover.Task, spend func(uint64)) error {
			pin, err := r.one(ctx, task, spend)
			short.note(err)
			if held := lost.held(pin); err == nil && held < pin.ReplicationFactorMin {
				short.add(fmt.Sprintf("pin %s needs at least %d peers, and got as many as there are: %d", pin.Cid, pin.ReplicationFactorMin, held))
			}
			return err
		},
		Done: func(failed int) {
			r.c.repairs.short.found(why, short)
			done(failed)
		}}
}

// replace places the pins of lost peers elsewhere (INV-REPLICAS). One that no living
// peer has whole stays with the lost ones, too, and is looked at again (INV-LAST).
func (r *repair) replace(due []peer.ID, lost losses) *mover.Work {
	begun := time.Now()
	work := r.work(lostPeers, lost, func(failed int) {
		pause, left := repairRetry, r.c.state.Stats().Peers
		if failed == 0 {
			pause = max(pause, lastShare*time.Since(begun))
		}
		for _, id := range due {
			done := repaired{loss: lost[id]}
			if failed > 0 || left[id] > 0 { // pins may come to it: by an import, or with a higher minimum
				done.retry = time.Now().Add(pause)
			}
			r.done[id] = done
		}
	})
	work.Tasks = r.copied(lost, mover.FewestFirst(r.c.held(due), func(pin api.Pin) (int, bool) {
		live := lost.live(pin)
		return live, lost.affects(pin, live, due)
	}))
	return work
}

// heldPage is how many pins are read at once of those that are to be moved: that
// may take hours, and a reading holds on to the pinset as it was when it began.
const heldPage = 1000

// held lists the pins of some peers, one peer after the other, each pin once.
func (c *Duties) held(by []peer.ID) func(context.Context) iter.Seq2[api.Pin, error] {
	return func(ctx context.Context) iter.Seq2[api.Pin, error] {
		return func(yield func(api.Pin, error) bool) {
			for i, id := range by {
				for page, err := range c.pages(ctx, api.PinFilter{Peer: id}) {
					if err != nil {
						yield(api.Pin{}, err)
						return
					}
					for _, pin := range page {
						if !slices.ContainsFunc(by[:i], pin.AllocatedTo) && !yield(pin, nil) {
							return
						}
					}
				}
			}
		}
	}
}

// pages lists the pins that a filter selects, some at a time. A page is written over
// by the next.
func (c *Duties) pages(ctx context.Context, filter api.PinFilter) iter.Seq2[[]api.Pin, error] {
	return func(yield func([]api.Pin, error) bool) {
		page := make([]api.Pin, 0, heldPage)
		for filter.Limit = heldPage; ; {
			page = page[:0]
			for pin, err := range c.state.Select(ctx, filter) {
				if err != nil {
					yield(nil, err)
					return
				}
				page = append(page, pin)
			}
			if len(page) == 0 || !yield(page, nil) || len(page) < heldPage {
				return
			}
			filter.After = page[len(page)-1].Cid
		}
	}
}

// topUp gives pins more replicas, up to their maximum, at once when there are
// more peers than ever before in this term (and when all are known, in case the
// last leader fell in the middle of it), and from time to time.
func (r *repair) topUp(lost losses) *mover.Work {
	candidates, undecided := r.c.pins.Look(nil)
	if r.usable == 0 && undecided {
		return nil
	}
	usable := 0
	for _, candidate := range candidates {
		if candidate.Usable && !candidate.Resting {
			usable++
		}
	}
	if usable < 2 || usable <= r.usable && time.Now().Before(r.again) {
		return nil
	}
	work := r.work(tooFewReplicas, lost, func(failed int) {
		r.usable = max(r.usable, usable)
		pause := topUpPause
		if failed > 0 {
			pause = topUpRetry
		}
		r.again = time.Now().Add(pause)
	})
	paused := r.c.peers.Paused()
	work.Tasks = func(context.Context) iter.Seq2[mover.Task, error] {
		return func(yield func(mover.Task, error) bool) {
			for pin, err := range r.c.state.WantingReplicas(usable) {
				if err == nil && paused && lost.live(pin) >= pin.ReplicationFactorMin {
					continue
				}
				if !yield(mover.Task{Pin: pin, Live: lost.live(pin)}, err) || err != nil {
					return
				}
			}
		}
	}
	return work
}

// one decides about a pin by what is lost at that moment, and returns it as it is then.
func (r *repair) one(ctx context.Context, task mover.Task, spend func(uint64)) (api.Pin, error) {
	result, err := r.c.pins.Decide(ctx, task.Pin.Cid, func(ctx context.Context) (agreement.Command, error) {
		current, exists, err := r.c.state.Get(task.Pin.Cid.Cid)
		if err != nil {
			return nil, err
		}
		if !exists {
			return nil, agreement.ErrNothingToDo
		}
		excluded, left := map[peer.ID]bool{}, current
		for id, loss := range r.lost() {
			excluded[id] = loss.urgency > nothing
			if loss.empty {
				left.Allocations = slices.DeleteFunc(slices.Clone(left.Allocations), func(of peer.ID) bool { return of == id })
			}
		}
		command, err := r.c.pins.Replace(ctx, left, excluded, task.Copied && current.Revision == task.Pin.Revision)
		if errors.Is(err, agreement.ErrNothingToDo) && len(left.Allocations) < len(current.Allocations) {
			return state.PinCommand{Pin: left, Expect: current.Revision, RequestID: agreement.NewRequestID(), At: r.c.wall()}, nil
		}
		return command, err
	})
	if err == nil {
		spend(r.c.toFetch(ctx, task.Pin, result.Pin, task.Bytes))
	}
	return result.Pin, err
}

// toFetch is how many bytes the new holders of a pin have to fetch, if it takes so
// many; 0: that is not known, and asked of the old ones if bytes are limited.
func (c *Duties) toFetch(ctx context.Context, before, after api.Pin, takes uint64) uint64 {
	added := uint64(0)
	for _, id := range after.Allocations {
		if !before.AllocatedTo(id) {
			added++
		}
	}
	if added > 0 && takes == 0 && c.cfg.RepairBytes > 0 {
		for _, info := range c.statuses.StatusOf(ctx, []api.Pin{before}, api.StatusQuery{Filter: api.StatusPinned}) {
			takes = bytesOf(info)
		}
	}
	return added * takes
}

// account tells what a pin took that was moved, where that was not asked before.
func (c *Duties) account(moved error, info api.GlobalPinInfo, spend func(uint64)) {
	if moved == nil && c.cfg.RepairBytes == 0 {
		spend(bytesOf(info))
	}
}

// bytesOf is what a pin takes, as far as one of its holders has it; 0: nobody says.
func bytesOf(info api.GlobalPinInfo) uint64 {
	bytes := uint64(0)
	for _, short := range info.PeerMap {
		bytes = max(bytes, short.Bytes)
	}
	return bytes
}
