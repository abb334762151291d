package repair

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
)

const (
	excessParallel = 64
	maxTracked     = 20000 // pins tracked by CID; beyond that, the pinset is scanned again
)

// excessSource removes replicas beyond a pin's maximum. They come from cancelled drains, from lost
// peers that return, and from writes that lowered the maximum while a possible last copy was
// unreachable. The write path reports the pins of the last kind individually. The pinset is scanned
// after a drain, rebalance or policy change, and once per term in case the previous leader failed
// midway; for a returning peer, only its pins are scanned. Pins that cannot be settled yet are
// tracked by CID from then on.
type excessSource struct {
	*Repairer
	draining, lost []peer.ID
	rebalancing    bool            // a rebalance was running at the last check
	applyingPolicy bool            // a policy change was running at the last check
	scans          []api.PinFilter // scans still to do
	nextRound      time.Time
	pending        map[api.Cid]bool // pins that may be over-replicated
	scanned        bool             // whether the last scan ran to its end
	scanTwice      bool             // a cancelled move may add its holder after the first scan

	mu          sync.Mutex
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
	drained, lost := e.Peers.Drained(), e.lostHolders()
	if slices.ContainsFunc(e.draining, func(id peer.ID) bool { return !slices.Contains(drained, id) }) {
		e.scans, e.nextRound = []api.PinFilter{{}}, time.Time{}
	}
	for _, id := range e.replaced.take(e.lost) {
		if !slices.Contains(lost, id) {
			e.scans, e.nextRound = append(e.scans, api.PinFilter{Peer: id}), time.Time{}
		}
	}
	balancing := e.State.Rebalance().Running()
	adopting := e.State.Policy().Running() // a running policy change has moves in progress and removes excess replicas itself
	if e.rebalancing && !balancing || e.applyingPolicy && !adopting {
		e.scans, e.nextRound, e.scanTwice = []api.PinFilter{{}}, time.Time{}, true
	}
	e.draining, e.lost, e.rebalancing, e.applyingPolicy = drained, lost, balancing, adopting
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
	if len(e.scans)+len(e.pending) == 0 || time.Now().Before(e.nextRound) || e.Peers.Paused() || adopting {
		return nil
	}
	return &mover.Work{Why: "too many replicas", Tasks: e.tasks,
		Stands: func() bool { return !e.Peers.Paused() && !e.State.Policy().Running() }, Move: e.trim,
		AtOnce: excessParallel, Totals: &e.ExcessTotals,
		Done: func(int) {
			if e.nextRound = time.Now().Add(topUpRetry); e.scanned {
				if e.scans, e.pending = nil, e.nextPending; e.scanTwice {
					e.scans, e.scanTwice = []api.PinFilter{{}}, false
				}
			}
		}}
}

func (e *excessSource) tasks(ctx context.Context) iter.Seq2[mover.Task, error] {
	return func(yield func(mover.Task, error) bool) {
		e.scanned, e.nextPending = false, map[api.Cid]bool{}
		for id := range e.pending {
			pin, exists, err := e.State.Get(id.Cid)
			if err != nil {
				yield(mover.Task{}, err)
				return
			}
			if exists && !e.offer(pin, yield) {
				return
			}
		}
		for _, filter := range e.scans {
			for page, err := range e.Relocator.SlowPages(ctx, filter) {
				if err != nil {
					yield(mover.Task{}, err)
					return
				}
				for _, pin := range page {
					if !e.offer(pin, yield) {
						return
					}
				}
			}
		}
		e.scanned = true
	}
}

// offer yields a pin that has too many live holders, and defers one that may have too many later.
func (e *excessSource) offer(pin api.Pin, yield func(mover.Task, error) bool) (more bool) {
	_, spare, away := e.surplus(pin)
	if away {
		e.recheck(pin)
	}
	return spare <= 0 || yield(mover.Task{Pin: pin, Live: len(pin.Allocations)}, nil)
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
	if pin.IsEverywhere() || len(pin.Allocations) <= pin.ReplicationFactorMax || layout.Of(pin).PlacedByPolicy() {
		return nil, 0, false // package policy handles pins with constraints
	}
	if e.underChallenge(pin) { // it is not known yet which replicas are good
		return nil, 0, true
	}
	if _, gives := e.State.Rebalance().Gives(pin.Cid, pin.Allocations); gives { // a rebalance is moving it
		return nil, 0, false
	}
	candidates, _ := e.Pins.Look(nil)
	for _, id := range pin.Allocations {
		i := slices.IndexFunc(candidates, func(o allocator.Candidate) bool { return o.ID == id })
		switch {
		case i >= 0 && candidates[i].Leaving:
		case i >= 0 && candidates[i].Resting:
			away = true
		case i >= 0 && candidates[i].Live:
			holders = append(holders, id)
		default:
			away = away || !slices.Contains(e.lost, id)
		}
	}
	return holders, len(holders) - pin.ReplicationFactorMax, away
}

// trim removes the excess holders of a pin, preferring to keep complete copies.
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
		drop, err := chooseExcess(holders, spare, copies.In(info).ForPlacement)
		if err != nil {
			return nil, err
		}
		current.Allocations = relocate.Without(current.Allocations, drop)
		return e.Relocator.PinCommand(current, current.Revision), nil
	})
	return err
}

// chooseExcess picks spare holders to remove: incomplete ones first, and from the end of the list.
// It fails with code unavailable if a holder's status is unknown.
func chooseExcess(holders []peer.ID, spare int, status func(peer.ID) api.TrackerStatus) ([]peer.ID, error) {
	var out []peer.ID
	for _, complete := range []bool{false, true} {
		for _, id := range slices.Backward(holders) {
			switch has := status(id); {
			case has == api.StatusClusterError:
				return nil, api.Errorf(api.CodeUnavailable, "cannot tell whether %s has the pin", id)
			case len(out) < spare && (has == api.StatusPinned) == complete:
				out = append(out, id)
			}
		}
	}
	return out, nil
}
