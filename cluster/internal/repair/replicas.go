package repair

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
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
type replicaSource struct {
	*Repairer
	done      map[peer.ID]lastRepair
	maxUsable int // highest number of usable peers in this term
	// nextTopUp is when to scan again for under-replicated pins, such as those written while a peer was
	// briefly down.
	nextTopUp time.Time
}

// urgency says which pins of a lost peer must be reallocated by now.
type urgency int

const (
	// noPins: the peer is in maintenance or restarting, and keeps its pins. Its replicas still do not count as live,
	// so that the loss of another holder gets the right priority.
	noPins       urgency = iota
	belowMinimum         // pins with fewer live replicas than their minimum, and awaitedPins
	allPins
)

// losses are the holders that were removed or have been down for longer than the grace period.
type losses map[peer.ID]loss

type loss struct {
	since   time.Time // zero if the peer was removed
	urgency urgency
	empty   bool // it was removed and is known to have had no last copy of any pin
	awaited bool // it is a member that is not being drained, so its copies count again if it returns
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

// held counts the holders of a pin that are live, in maintenance or restarting.
func (l losses) held(pin api.Pin) int {
	held := 0
	for _, holder := range pin.Allocations {
		if l[holder].urgency == noPins {
			held++
		}
	}
	return held
}

// awaits reports whether a pin has a lost holder that stays until its replacement is complete.
func (l losses) awaits(pin api.Pin) bool {
	return slices.ContainsFunc(pin.Allocations, func(id peer.ID) bool { return l[id].awaited })
}

// excluded returns the lost peers whose replicas may be replaced.
func (l losses) excluded() map[peer.ID]bool {
	out := map[peer.ID]bool{}
	for id, loss := range l {
		out[id] = loss.urgency > noPins
	}
	return out
}

// affects reports whether a pin must be moved off one of the peers in due.
func (l losses) affects(pin api.Pin, live int, due []peer.ID) bool {
	urgent := layout.Of(pin).OfHolders(live).Urgent()
	return !pin.IsEverywhere() && slices.ContainsFunc(due, func(id peer.ID) bool {
		return pin.AllocatedTo(id) && (l[id].urgency == allPins || live < pin.ReplicationFactorMin || urgent)
	})
}

// lastRepair records the latest repair of a lost peer.
type lastRepair struct {
	loss
	retry time.Time // when to scan its pins again; zero if none are left
}

// Due returns the pins of lost peers or, if none are due, the under-replicated pins.
func (r *replicaSource) Due() *mover.Work {
	lost := r.lost()
	r.setLost(lost)
	if len(lost) == 0 {
		r.shortages.set(lostPeers, &shortage{})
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
// effect of maintenance and of a clean shutdown, see docs/internals/decisions/repair.md.
func (r *Repairer) lost() losses {
	members, limits := r.Peers.Members(), r.Limits.Current()
	views := r.Monitor.View()
	maxUrgency := allPins
	if r.Peers.Paused() {
		maxUrgency = belowMinimum
	}
	lost := losses{}
	for id, pins := range r.State.Stats().Peers {
		if pins == 0 {
			continue
		}
		if !slices.Contains(members, id) {
			lost[id] = loss{urgency: maxUrgency, empty: r.Seats.LeftNothing(id)}
			continue
		}
		i := slices.IndexFunc(views, func(v api.PeerView) bool { return v.Report.Peer == id })
		if i < 0 || !views[i].State.Lost() {
			continue
		}
		switch down := time.Since(views[i].Since); {
		case down >= limits.BelowMinGrace && (!r.Peers.Rests(id).Until.IsZero() || r.restartGrace(views[i]) > 0):
			lost[id] = loss{since: views[i].Since}
		case down >= limits.BelowMaxGrace:
			lost[id] = loss{since: views[i].Since, urgency: maxUrgency, awaited: !r.Peers.Draining(id)}
		case down >= limits.BelowMinGrace:
			lost[id] = loss{since: views[i].Since, urgency: belowMinimum, awaited: !r.Peers.Draining(id)}
		}
	}
	return lost
}

// restartGrace returns how much longer a peer that shut down cleanly keeps all its pins, or 0.
func (r *Repairer) restartGrace(view api.PeerView) time.Duration {
	if view.Stopped.IsZero() || r.Peers.Draining(view.Report.Peer) {
		return 0
	}
	return max(0, r.Limits.Current().BelowMaxGrace-time.Since(view.Stopped))
}

// lossesChanged reports whether the lost peers differ from lost, ignoring peers with no pins left.
func (r *Repairer) lossesChanged(lost losses) bool {
	now := r.lost()
	for id, loss := range now {
		if before, known := lost[id]; !known || before.urgency != loss.urgency || !before.since.Equal(loss.since) {
			return true
		}
	}
	pins := r.State.Stats().Peers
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
func (r *replicaSource) work(why string, lost losses, done func(failed int)) *mover.Work {
	short, totals, paused := &shortage{}, &r.LostTotals, r.Peers.Paused()
	if why == tooFewReplicas {
		totals = &r.ShortTotals
	}
	return &mover.Work{Why: why, Stands: func() bool { return !r.lossesChanged(lost) && r.Peers.Paused() == paused },
		AtOnce: repairParallel, Totals: totals,
		Move: func(ctx context.Context, task mover.Task, spend func(uint64)) error {
			pin, err := r.reallocate(ctx, task, spend)
			if errors.Is(err, api.ErrNotEnoughPeers) && r.freeSparePeer(ctx, task.Pin, lost) {
				pin, err = r.reallocate(ctx, task, spend)
			}
			for id, loss := range lost {
				if !loss.since.IsZero() { // a removed peer does not return
					r.replaced.add(id)
				}
			}
			if errors.Is(err, api.ErrNotEnoughPeers) {
				r.noteShort(short, task.Pin, alerts.CauseOf(err).Detail)
			} else if held := lost.held(pin); err == nil && held < pin.ReplicationFactorMin {
				r.noteShort(short, pin, fmt.Sprintf("pin %s needs at least %d peers, but only %d are available", pin.Cid, pin.ReplicationFactorMin, held))
			}
			return err
		},
		Done: func(failed int) {
			r.shortages.set(why, short)
			done(failed)
		}}
}

// noteShort adds a pin to short, or the user's pin if it is a shard.
func (r *replicaSource) noteShort(short *shortage, pin api.Pin, why string) {
	root := owner.Of(r.State, pin).Cid
	if root != pin.Cid {
		why = fmt.Sprintf("a shard of %s: %s", root, why)
	}
	short.add(root, why)
}

// replace reallocates the pins of lost peers (INV-REPLICAS). Those that may return stay allocated until releaseSource
// removes them. So do the others if the pin is complete on no live peer (INV-LAST).
func (r *replicaSource) replace(due []peer.ID, lost losses) *mover.Work {
	var scan time.Duration
	work := r.work(lostPeers, lost, func(failed int) {
		pause, left := repairRetry, r.State.Stats().Peers
		if failed == 0 {
			pause = max(pause, idleFactor*scan)
		}
		for _, id := range due {
			done := lastRepair{loss: lost[id]}
			if failed > 0 || left[id] > 0 { // scan its pins again later: an import or a higher minimum can make more of them due
				done.retry = time.Now().Add(pause)
			}
			r.done[id] = done
		}
	})
	awaited := sync.OnceValue(r.awaited)
	work.Tasks = r.withStatus(lost, mover.FewestFirst(r.Relocator.PinsOf(due), func(pin api.Pin) (int, bool) {
		if layout.Of(pin).Coded() {
			return r.shardDue(pin, lost)
		}
		live := lost.live(pin)
		return live, lost.affects(pin, live, due) || awaited().waitsFor(pin, live, due)
	}))
	work.Tasks = relocate.TimeScan(work.Tasks, &scan)
	return work
}

// topUp adds replicas up to each pin's maximum. It runs periodically, and at once when more peers
// are usable than before in this term. That includes the start of a term, as soon as all peers have
// reported, in case the previous leader failed midway.
func (r *replicaSource) topUp(lost losses) *mover.Work {
	candidates, undecided := r.Pins.Look(nil)
	if r.maxUsable == 0 && undecided {
		return nil
	}
	usable := countUsable(candidates)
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
	paused := r.Peers.Paused()
	work.Tasks = func(context.Context) iter.Seq2[mover.Task, error] {
		return func(yield func(mover.Task, error) bool) {
			for pin, err := range r.State.WantingReplicas(usable) {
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
func (r *replicaSource) reallocate(ctx context.Context, task mover.Task, spend func(uint64)) (api.Pin, error) {
	result, err := r.Relocator.Update(ctx, task.Pin.Cid, func(ctx context.Context, current api.Pin, exists bool) (agreement.Command, error) {
		if !exists {
			return nil, agreement.ErrNothingToDo
		}
		lost, left, copied := r.lost(), current, task.Copied && current.Revision == task.Pin.Revision
		if layout.Of(current).Coded() {
			return r.replaceShard(ctx, current, lost, copied)
		}
		awaits := lost.awaits(current)
		for id, loss := range lost {
			if loss.empty || awaits && copied && loss.since.IsZero() {
				left.Allocations = slices.DeleteFunc(slices.Clone(left.Allocations), func(of peer.ID) bool { return of == id })
			}
		}
		command, err := r.Pins.Replace(ctx, left, lost.excluded(), copied && !awaits)
		if errors.Is(err, agreement.ErrNothingToDo) && len(left.Allocations) < len(current.Allocations) {
			return r.Relocator.PinCommand(left, current.Revision), nil
		}
		return command, err
	})
	if err == nil {
		spend(r.Relocator.BytesToFetch(ctx, task.Pin, result.Pin, task.Bytes) * layout.Of(task.Pin).RebuildFactor())
	}
	return result.Pin, err
}

type taskList = func(context.Context) iter.Seq2[mover.Task, error]

// withStatus adds to each task the pin's size and whether a live holder has a complete copy, and
// drops the tasks that cannot make progress.
func (r *replicaSource) withStatus(lost losses, tasks taskList) taskList {
	return func(ctx context.Context) iter.Seq2[mover.Task, error] {
		return func(yield func(mover.Task, error) bool) {
			var batch []mover.Task
			give := func() bool {
				r.markCopied(ctx, lost, batch)
				candidates, _ := r.Pins.Look(nil)
				for _, task := range batch {
					first := layout.Of(task.Pin).NeedsPriority(task.Live)
					if (lost.canDropLost(task) || needsReplicas(task.Pin, lost.live(task.Pin), candidates) || first) && !yield(task, nil) {
						return false
					}
				}
				batch = batch[:0]
				return true
			}
			for task, err := range tasks(ctx) {
				if err != nil {
					yield(mover.Task{}, err)
					return
				}
				if batch = append(batch, task); len(batch) == relocate.BatchSize && !give() {
					return
				}
			}
			give()
		}
	}
}

// markCopied sets Copied on the tasks whose pin is complete on a holder that is not lost.
func (r *replicaSource) markCopied(ctx context.Context, lost losses, tasks []mover.Task) {
	var pins []api.Pin
	var of []*mover.Task
	for i := range tasks {
		if lost.live(tasks[i].Pin) > 0 {
			pins, of = append(pins, tasks[i].Pin), append(of, &tasks[i])
		} else {
			form := layout.Of(tasks[i].Pin)
			size, _ := form.FetchSize()
			tasks[i].Bytes = size * form.RebuildFactor()
		}
	}
	for i, info := range r.Relocator.Ask.Holdings(ctx, pins...) {
		reports := copies.In(info)
		of[i].Bytes = layout.Of(of[i].Pin).Stored(reports.Bytes)
		of[i].Copied = slices.ContainsFunc(of[i].Pin.Allocations, func(id peer.ID) bool {
			_, away := lost[id]
			return !away && reports.Holder(id).Keeps(of[i].Pin)
		})
	}
}

// canDropLost reports whether a lost holder can be removed from a pin: the live holders reach the
// maximum, one is complete and no lost one is awaited; or one is complete and the lost peer was removed; or the lost peer
// had no unique data.
func (l losses) canDropLost(task mover.Task) bool {
	return task.Copied && l.live(task.Pin) >= task.Pin.ReplicationFactorMax && !l.awaits(task.Pin) || slices.ContainsFunc(task.Pin.Allocations, func(id peer.ID) bool {
		loss, lost := l[id]
		return lost && (loss.empty || task.Copied && loss.since.IsZero())
	})
}

// needsReplicas reports whether a pin is below its minimum, or below its maximum with a peer available.
func needsReplicas(pin api.Pin, live int, candidates []allocator.Candidate) bool {
	return live < pin.ReplicationFactorMin || live < pin.ReplicationFactorMax &&
		slices.ContainsFunc(candidates, func(o allocator.Candidate) bool { return o.Usable && !o.Resting && !pin.AllocatedTo(o.ID) })
}
