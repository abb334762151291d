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
	topUpInterval  = 15 * time.Second
	topUpRetry     = 2 * time.Minute // after some pins could not be placed
)

// replicaSource replaces the replicas of lost peers and tops up under-replicated pins, during one
// leadership term. The pins of all lost peers form one queue. The set of lost peers is checked
// continuously: a returning peer keeps the pins not yet moved, and a new loss takes effect at once.
type repair struct {
	c         *Duties
	done      map[peer.ID]lastRepair
	maxUsable int // highest number of usable peers in this term
	// nextTopUp is when to scan again for under-replicated pins, such as those written while a peer was
	// briefly down.
	nextTopUp time.Time
}

func newRepair(c *Duties) *repair { return &repair{c: c, done: map[peer.ID]lastRepair{}} }

// urgency says which pins of a lost peer must be reallocated by now.
type urgency int

const (
	// noPins: the peer is in maintenance and keeps its pins. Its replicas still do not count as live,
	// so that the loss of another holder gets the right priority.
	noPins       urgency = iota
	belowMinimum         // pins with fewer live replicas than their minimum
	allPins
)

// losses are the holders that were removed or have been down for longer than the grace period.
type losses map[peer.ID]loss

type loss struct {
	since   time.Time // zero if the peer was removed
	urgency urgency
	empty   bool // it had no unique data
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

// held counts the holders of a pin that are live or in maintenance.
func (l losses) held(pin api.Pin) int {
	held := 0
	for _, holder := range pin.Allocations {
		if l[holder].urgency == noPins {
			held++
		}
	}
	return held
}

// affects reports whether a pin must be moved off one of the peers in due.
func (l losses) affects(pin api.Pin, live int, due []peer.ID) bool {
	return !pin.IsEverywhere() && slices.ContainsFunc(due, func(id peer.ID) bool {
		return pin.AllocatedTo(id) && (l[id].urgency == allPins || live < pin.ReplicationFactorMin)
	})
}

// lastRepair records the latest repair of a lost peer.
type lastRepair struct {
	loss
	retry time.Time // when to scan its pins again; zero if none are left
}

// Due returns the pins of lost peers or, if none are due, the under-replicated pins.
func (r *repair) Due() *mover.Work {
	lost := r.lost()
	r.c.repairs.see(lost)
	if len(lost) == 0 {
		r.c.repairs.short.set(lostPeers, &shortage{})
	}
	maps.DeleteFunc(r.done, func(id peer.ID, _ lastRepair) bool {
		_, still := lost[id]
		return !still // it returned, or has no pins left
	})
	now := time.Now()
	var due []peer.ID
	for id, loss := range lost {
		last := r.done[id]
		if loss.urgency == noPins {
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

// lost returns the lost peers. A peer within its grace period is never lost (INV-CALM). For the
// effect of maintenance, see docs/internals/decisions/repair.md.
func (r *repair) lost() losses {
	members := r.c.peers.Members()
	views := r.c.monitor.View()
	maxUrgency := allPins
	if r.c.peers.Paused() {
		maxUrgency = belowMinimum
	}
	lost := losses{}
	for id, pins := range r.c.state.Stats().Peers {
		if pins == 0 {
			continue
		}
		if !slices.Contains(members, id) {
			lost[id] = loss{urgency: maxUrgency, empty: r.c.seats.LeftNothing(id)}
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
			lost[id] = loss{since: views[i].Since, urgency: maxUrgency}
		case down >= r.c.cfg.BelowMinGrace:
			lost[id] = loss{since: views[i].Since, urgency: belowMinimum}
		}
	}
	return lost
}

// changed reports whether the lost peers differ from lost, ignoring peers with no pins left.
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

// Reasons for a repair, as logged.
const (
	lostPeers      = "lost peers"
	tooFewReplicas = "too few replicas"
)

// work returns repair work without Tasks. On completion it publishes the pins that could not be
// placed and calls done.
func (r *repair) work(why string, lost losses, done func(failed int)) *mover.Work {
	short, totals, paused := &shortage{}, &r.c.repairs.totals, r.c.peers.Paused()
	if why == tooFewReplicas {
		totals = &r.c.repairs.shortTotals
	}
	return &mover.Work{Why: why, Stands: func() bool { return !r.changed(lost) && r.c.peers.Paused() == paused }, AtOnce: repairParallel, Totals: totals,
		Move: func(ctx context.Context, task mover.Task, spend func(uint64)) error {
			pin, err := r.reallocate(ctx, task, spend)
			short.note(err)
			if held := lost.held(pin); err == nil && held < pin.ReplicationFactorMin {
				short.add(fmt.Sprintf("pin %s needs at least %d peers, but only %d are available", pin.Cid, pin.ReplicationFactorMin, held))
			}
			return err
		},
		Done: func(failed int) {
			r.c.repairs.short.set(why, short)
			done(failed)
		}}
}

// replace reallocates the pins of lost peers (INV-REPLICAS). A pin that is complete on no live peer
// also stays allocated to the lost ones, and is checked again later (INV-LAST).
func (r *repair) replace(due []peer.ID, lost losses) *mover.Work {
	start := time.Now()
	work := r.work(lostPeers, lost, func(failed int) {
		pause, left := repairRetry, r.c.state.Stats().Peers
		if failed == 0 {
			pause = max(pause, idleFactor*time.Since(start))
		}
		for _, id := range due {
			done := lastRepair{loss: lost[id]}
			if failed > 0 || left[id] > 0 { // an import or a higher minimum can make more of its pins due
				done.retry = time.Now().Add(pause)
			}
			r.done[id] = done
		}
	})
	work.Tasks = r.withStatus(lost, mover.FewestFirst(r.c.held(due), func(pin api.Pin) (int, bool) {
		live := lost.live(pin)
		return live, lost.affects(pin, live, due)
	}))
	return work
}

// PageSize is how many pins a scan reads at once. Moving all pins can take hours, and an open
// iterator would hold a snapshot of the pinset for that long.
const heldPage = 1000

// PinsOf lists the pins allocated to the given peers, peer by peer, each pin once.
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

// Pages lists the pins that match a filter, in pages. Each page overwrites the previous one.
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

// topUp adds replicas up to each pin's maximum. It runs periodically, and at once when more peers
// are usable than before in this term. That includes the start of a term, as soon as all peers have
// reported, in case the previous leader failed midway.
func (r *repair) topUp(lost losses) *mover.Work {
	candidates, undecided := r.c.pins.Look(nil)
	if r.maxUsable == 0 && undecided {
		return nil
	}
	usable := 0
	for _, candidate := range candidates {
		if candidate.Usable && !candidate.Resting {
			usable++
		}
	}
	if usable < 2 || usable <= r.maxUsable && time.Now().Before(r.nextTopUp) {
		return nil
	}
	work := r.work(tooFewReplicas, lost, func(failed int) {
		r.maxUsable = max(r.maxUsable, usable)
		pause := topUpInterval
		if failed > 0 {
			pause = topUpRetry
		}
		r.nextTopUp = time.Now().Add(pause)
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

// reallocate replaces the holders of a pin that are lost at this moment, and returns the updated pin.
func (r *repair) reallocate(ctx context.Context, task mover.Task, spend func(uint64)) (api.Pin, error) {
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
			excluded[id] = loss.urgency > noPins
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

// BytesToFetch returns the bytes that the holders added between before and after must fetch. If
// size is 0 (unknown) and LimitBytes is set, it queries the old holders for the size.
func (c *Duties) toFetch(ctx context.Context, before, after api.Pin, size uint64) uint64 {
	added := uint64(0)
	for _, id := range after.Allocations {
		if !before.AllocatedTo(id) {
			added++
		}
	}
	if added > 0 && size == 0 && c.cfg.RepairBytes > 0 {
		for _, info := range c.statuses.StatusOf(ctx, []api.Pin{before}, api.StatusQuery{Filter: api.StatusPinned}) {
			size = bytesOf(info)
		}
	}
	return added * size
}

// Account reports the size of a successfully moved pin to spend, unless BytesToFetch has queried it.
func (c *Duties) account(moved error, info api.GlobalPinInfo, spend func(uint64)) {
	if moved == nil && c.cfg.RepairBytes == 0 {
		spend(bytesOf(info))
	}
}

// SizeOf returns the largest size that a holder reports for a pin, or 0.
func bytesOf(info api.GlobalPinInfo) uint64 {
	bytes := uint64(0)
	for _, short := range info.PeerMap {
		bytes = max(bytes, short.Bytes)
	}
	return bytes
}
