package repair

import (
	"cmp"
	"context"
	"errors"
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
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pacing"
)

const (
	excessParallel = relocate.BatchSize
	maxTracked     = 20000 // pins tracked by CID; beyond that, the pinset is scanned again
)

// excessSource removes replicas beyond a pin's maximum. They come from cancelled drains, from lost
// peers that return, and from writes that lowered the maximum while a possible last copy was
// unreachable. The write path reports the pins of the last kind individually. The pinset is scanned
// after a drain, rebalance or policy change, and once per term in case the previous leader failed
// midway; for a returning peer, only its pins are scanned, before all others, because that cancels their
// replacements. Pins that cannot be settled yet are tracked by CID from then on.
type excessSource struct {
	*Repairer
	draining       []peer.ID
	rebalancing    bool            // a rebalance was running at the last check
	applyingPolicy bool            // a policy change was running at the last check
	scans          []api.PinFilter // scans still to do
	nextRound      time.Time
	pause          time.Duration    // after the last round
	up             int              // peers that were up at the last check
	pending        map[api.Cid]bool // pins that may be over-replicated
	scanned        bool             // whether the last scan ran to its end
	scanTwice      bool             // a cancelled move may add its holder after the first scan

	mu          sync.Mutex       // needed only while moves run
	lost        []peer.ID        // at the last check
	returned    []peer.ID        // no longer lost, with pins that may still be over-replicated
	nextPending map[api.Cid]bool // pins to check in the next round: holders did not answer or may return
}

// replacedPeers collects the lost or failing peers that repair has replaced, because excessSource may never
// see them lost.
type replacedPeers struct {
	mu  sync.Mutex
	ids []peer.ID
}

func (r *replacedPeers) add(id peer.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.ids, id) {
		r.ids = append(r.ids, id)
	}
}

// take returns the collected peers together with others, each once, and forgets them.
func (r *replacedPeers) take(others []peer.ID) []peer.ID {
	r.mu.Lock()
	defer r.mu.Unlock()
	ids := append(r.ids, others...)
	r.ids = nil
	slices.Sort(ids)
	return slices.Compact(ids)
}

// Due returns the over-replicated pins.
func (e *excessSource) Due() *mover.Work {
	drained := e.Peers.Drained()
	if slices.ContainsFunc(e.draining, func(id peer.ID) bool { return !slices.Contains(drained, id) }) {
		e.scans, e.nextRound = []api.PinFilter{{}}, time.Time{}
	}
	up := e.countUp()
	if len(e.noteReturned()) > 0 || up > e.up && len(e.pending) > 0 {
		e.nextRound, e.pause = time.Time{}, 0
	}
	balancing := e.State.Rebalance().Running()
	adopting := e.State.Policy().Running() // a running policy change has moves in progress and removes excess replicas itself
	if e.rebalancing && !balancing || e.applyingPolicy && !adopting {
		e.scans, e.nextRound, e.scanTwice = []api.PinFilter{{}}, time.Time{}, true
	}
	e.draining, e.up, e.rebalancing, e.applyingPolicy = drained, up, balancing, adopting
	named, more := e.Pins.Spares()
	for _, id := range named {
		e.pending[id] = true
	}
	for _, doubt := range e.Peers.OwnDoubts() { // a replacement may have been added, so the pin has one too many if the proof now succeeds
		e.pending[doubt.Cid] = true
	}
	if more || len(e.pending) > maxTracked {
		e.scans, e.pending = []api.PinFilter{{}}, map[api.Cid]bool{}
	}
	held := e.onlyReturned()
	if len(e.returned) == 0 && (held || len(e.scans)+len(e.pending) == 0) || time.Now().Before(e.nextRound) {
		return nil
	}
	start := time.Now()
	return &mover.Work{Why: "too many replicas", Stands: func() bool { return e.onlyReturned() == held }, Move: e.trim,
		AtOnce: excessParallel, Totals: &e.ExcessTotals, Done: func(int) { e.finishRound(held, time.Since(start)) },
		Tasks: func(ctx context.Context) iter.Seq2[mover.Task, error] {
			return func(yield func(mover.Task, error) bool) {
				e.nextPending = map[api.Cid]bool{}
				e.scanned = e.offerPinsOf(ctx, e.returned, yield) && (held || e.offerPending(yield) && e.offerScans(ctx, yield))
			}
		}}
}

// onlyReturned reports whether all pins but those of returning peers must wait.
func (e *excessSource) onlyReturned() bool { return e.Peers.Paused() || e.State.Policy().Running() }

func (e *excessSource) countUp() (up int) {
	e.Peers.WithView(func(views []api.PeerView) {
		for i := range views {
			if views[i].State == api.PeerUp {
				up++
			}
		}
	})
	return up
}

// noteReturned returns the peers that have stopped being lost since the last call, and adds them to e.returned.
func (e *excessSource) noteReturned() []peer.ID {
	lost := e.lostHolders()
	e.mu.Lock()
	defer e.mu.Unlock()
	back := relocate.Without(e.replaced.take(e.lost), lost)
	e.lost, e.returned = lost, append(relocate.Without(e.returned, back), back...)
	return back
}

// absences returns e.lost and e.returned to a running move.
func (e *excessSource) absences() (lost, returned []peer.ID) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.lost, e.returned
}

// finishRound schedules the next round. The first ones follow quickly, because a peer that has just returned, or
// has a new leader, may not answer yet.
func (e *excessSource) finishRound(onlyReturned bool, took time.Duration) {
	if e.pause = min(max(2*e.pause, relocate.RoundPause/2, took), topUpRetry); e.scanTwice {
		e.pause = topUpRetry
	}
	if e.nextRound = time.Now().Add(e.pause); !e.scanned {
		return
	}
	if len(e.nextPending) == 0 || e.pause == topUpRetry {
		e.returned = nil
	}
	if onlyReturned {
		maps.Copy(e.pending, e.nextPending)
	} else if e.scans, e.pending = nil, e.nextPending; e.scanTwice {
		e.scans, e.scanTwice = []api.PinFilter{{}}, false
	}
}

// offerPinsOf offers the pins of some peers, and reports whether it reached the end.
func (e *excessSource) offerPinsOf(ctx context.Context, ids []peer.ID, yield func(mover.Task, error) bool) bool {
	for pin, err := range e.Relocator.PinsOf(ids)(ctx) {
		if err != nil {
			yield(mover.Task{}, err)
		}
		if err != nil || !e.offer(pin, yield) {
			return false
		}
	}
	return true
}

// offerPending offers the tracked pins, except those that offerPinsOf has covered.
func (e *excessSource) offerPending(yield func(mover.Task, error) bool) bool {
	for id := range e.pending {
		pin, exists, err := e.State.Get(id.Cid)
		if err != nil {
			yield(mover.Task{}, err)
		}
		if err != nil || exists && !slices.ContainsFunc(e.returned, pin.AllocatedTo) && !e.offer(pin, yield) {
			return false
		}
	}
	return true
}

// offerScans runs the scans. They can take minutes, so a peer that returns meanwhile interrupts them.
func (e *excessSource) offerScans(ctx context.Context, yield func(mover.Task, error) bool) bool {
	for _, filter := range e.scans {
		for page, err := range e.Relocator.SlowPages(ctx, filter) {
			if err != nil {
				yield(mover.Task{}, err)
				return false
			}
			for _, pin := range page {
				if !e.offer(pin, yield) {
					return false
				}
			}
			if !e.offerPinsOf(ctx, e.noteReturned(), yield) {
				return false
			}
		}
	}
	return true
}

// offer yields a pin that has too many live holders, and defers one that may have too many later.
func (e *excessSource) offer(pin api.Pin, yield func(mover.Task, error) bool) (more bool) {
	_, spare, away := e.surplus(pin)
	if away {
		e.recheck(pin)
	}
	return spare <= 0 || yield(mover.Task{Pin: pin, Live: pacing.ReleaseOnly}, nil)
}

// recheck schedules a pin for the next round.
func (e *excessSource) recheck(pin api.Pin) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.nextPending) <= maxTracked {
		e.nextPending[pin.Cid] = true
	}
}

// surplus returns the live holders of a pin and how many of them exceed its maximum. Draining and
// lost holders do not count, because drain and repair remove them. away reports that a holder is
// absent but not lost yet, so the pin must be checked again.
func (e *excessSource) surplus(pin api.Pin) (holders []peer.ID, spare int, away bool) {
	if pin.IsEverywhere() || len(pin.Allocations) <= pin.ReplicationFactorMax {
		return nil, 0, false
	}
	if e.underChallenge(pin) { // it is not known yet which replicas are good
		return nil, 0, true
	}
	lost, returned := e.absences()
	if e.Relocator.Rebalancing(pin) && !slices.ContainsFunc(returned, pin.AllocatedTo) {
		return nil, 0, false
	}
	candidates, _ := e.Pins.Look(nil)
	for _, id := range pin.Allocations {
		i := slices.IndexFunc(candidates, func(o allocator.Candidate) bool { return o.ID == id })
		switch {
		case i >= 0 && candidates[i].Leaving:
		case i >= 0 && candidates[i].Resting:
			away = true
		case i >= 0 && !e.isDown(id):
			holders = append(holders, id)
		default:
			away = away || !slices.Contains(lost, id)
		}
	}
	return holders, len(holders) - pin.ReplicationFactorMax, away
}

// trim removes the excess holders of a pin, keeping the best spread and then the complete copies.
func (e *excessSource) trim(ctx context.Context, task mover.Task, _ func(uint64)) error {
	info, err := e.Relocator.Status(ctx, task.Pin)
	if err == nil {
		err = e.drop(ctx, task.Pin, info)
	}
	if err != nil && !errors.Is(err, agreement.ErrNothingToDo) {
		e.recheck(task.Pin)
	}
	return err
}

// drop removes a pin's excess holders, given their statuses. It does nothing if the pin has changed since.
func (e *excessSource) drop(ctx context.Context, pin api.Pin, info api.GlobalPinInfo) error {
	unproven := e.unprovenReturned(ctx, pin, copies.In(info))
	var drop []peer.ID
	_, err := e.Relocator.Update(ctx, pin.Cid, func(_ context.Context, current api.Pin, _ bool) (agreement.Command, error) {
		holders, spare, away := e.surplus(current)
		if current.Revision != pin.Revision && (spare > 0 || away) {
			e.recheck(current) // the statuses are of an older revision
		}
		if current.Revision != pin.Revision || spare <= 0 {
			return nil, agreement.ErrNothingToDo
		}
		if !layout.Of(current).MayTrim(copies.In(info)) {
			e.recheck(current)
			return nil, agreement.ErrNothingToDo
		}
		ranks, err := rankHolders(holders, copies.In(info))
		if err != nil {
			return nil, err
		}
		for _, id := range unproven {
			ranks[id] = failingCopy
		}
		drop, err = chooseExcess(holders, spare, ranks, func(ranked []peer.ID) ([]peer.ID, error) {
			return e.Relocator.BestSpread(e.Peers, current, ranked)
		})
		if len(drop) < spare {
			e.recheck(current)
		}
		if len(drop) == 0 {
			return nil, cmp.Or(err, agreement.ErrNothingToDo)
		}
		current.Allocations = relocate.Without(current.Allocations, drop)
		return e.Relocator.PinCommand(current, current.Revision), nil
	})
	if _, returned := e.absences(); err == nil && slices.ContainsFunc(returned, pin.AllocatedTo) {
		e.Relocator.Refunds.Add(unfetched(pin, copies.In(info), drop))
	}
	return err
}

// unfetched returns the bytes of cancelled replacements that were charged to the byte limit and not transferred.
func unfetched(pin api.Pin, reports copies.Reports, cancelled []peer.ID) (bytes uint64) {
	form := layout.Of(pin)
	size, known := form.FetchSize()
	if !known {
		size = form.Stored(reports.Bytes)
	}
	for _, id := range cancelled {
		if holder := reports.Holder(id); !holder.Finished() {
			bytes += (size - min(size, holder.Bytes)) * form.RebuildFactor()
		}
	}
	return bytes
}

// unprovenReturned challenges the returning holders that could take the place of a complete copy, and returns those
// that fail. A removed holder keeps its copy until others have hashed theirs (INV-INTACT), but needs only the minimum.
func (e *excessSource) unprovenReturned(ctx context.Context, pin api.Pin, reports copies.Reports) []peer.ID {
	holders, _, _ := e.surplus(pin)
	complete := slices.DeleteFunc(holders, func(id peer.ID) bool { return !reports.Holder(id).Complete() })
	spare := len(complete) - pin.ReplicationFactorMax
	if spare <= 0 || pin.ReplicationFactorMin == pin.ReplicationFactorMax {
		return nil
	}
	_, returned := e.absences()
	failed := slices.DeleteFunc(complete, func(id peer.ID) bool { return !slices.Contains(returned, id) || e.Proofs.Shows(ctx, pin, id) })
	return failed[max(0, len(failed)-spare):]
}
