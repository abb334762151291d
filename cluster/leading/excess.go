package leading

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
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	excessParallel = 64
	excessPause    = 200 * time.Millisecond // between two pages: nobody waits for this
	excessOpen     = 20000                  // pins that are remembered by name, at most; else all are looked through again
)

// excess takes back the copies that a pin has beyond its maximum. A cancelled drain leaves
// such, a lost peer that returns, and a write that lowered the maximum while those that may
// have the last copy did not answer. The last ones are known by name. For the others the
// pinset is looked through once when a drain was cancelled, and once in each term: the last
// leader may have fallen in the middle of it. Of a peer that returns it is the pins that it
// holds. What cannot be settled yet is known by name from then on.
type excess struct {
	c             *Duties
	looks         looks
	drained, lost []peer.ID
	balancing     bool            // a rebalance went on at the last look
	adopting      bool            // a change of defaults did
	where         []api.PinFilter // to look for such pins
	again         time.Time
	open          map[api.Cid]bool // pins that may have too many
	read          bool             // the last look came to its end

	mu   sync.Mutex
	next map[api.Cid]bool // what this look leaves open: holders did not answer, or may soon be back
}

func newExcess(c *Duties) *excess {
	return &excess{c: c, looks: looks{ask: c.statuses.StatusOf}, where: []api.PinFilter{{}}, open: map[api.Cid]bool{}}
}

// Due is the pins with too many replicas.
func (e *excess) Due() *mover.Work {
	drained, lost := e.c.peers.Drained(), e.c.lostHolders()
	if slices.ContainsFunc(e.drained, func(id peer.ID) bool { return !slices.Contains(drained, id) }) {
		e.where, e.again = []api.PinFilter{{}}, time.Time{}
	}
	for _, id := range e.lost {
		if !slices.Contains(lost, id) {
			e.where, e.again = append(e.where, api.PinFilter{Peer: id}), time.Time{}
		}
	}
	balancing := e.c.state.Rebalance().Running()
	adopting := e.c.state.Policy().Running() // it has copies on their way, and takes back others itself
	if e.balancing && !balancing || e.adopting && !adopting {
		e.where, e.again = []api.PinFilter{{}}, time.Time{}
	}
	e.drained, e.lost, e.balancing, e.adopting = drained, lost, balancing, adopting
	named, more := e.c.pins.Spares()
	for _, id := range named {
		e.open[id] = true
	}
	for _, doubt := range e.c.peers.OwnDoubts() { // it may be shown when there is another copy
		e.open[doubt.Cid] = true
	}
	if more || len(e.open) > excessOpen {
		e.where, e.open = []api.PinFilter{{}}, map[api.Cid]bool{}
	}
	if len(e.where)+len(e.open) == 0 || time.Now().Before(e.again) || e.c.peers.Paused() || adopting {
		return nil
	}
	return &mover.Work{Why: "too many replicas", Tasks: e.tasks, Stands: func() bool { return !e.c.peers.Paused() && !e.c.state.Policy().Running() }, Move: e.trim,
		AtOnce: excessParallel, Totals: &e.c.spare,
		Done: func(int) {
			if e.again = time.Now().Add(topUpRetry); e.read {
				e.where, e.open = nil, e.next
			}
		}}
}

func (e *excess) tasks(ctx context.Context) iter.Seq2[mover.Task, error] {
	return func(yield func(mover.Task, error) bool) {
		e.read, e.next = false, map[api.Cid]bool{}
		for id := range e.open {
			pin, exists, err := e.c.state.Get(id.Cid)
			if err != nil {
				yield(mover.Task{}, err)
				return
			}
			if exists && !e.offer(pin, yield) {
				return
			}
		}
		for _, filter := range e.where {
			for page, err := range e.c.pages(ctx, filter) {
				if err != nil {
					yield(mover.Task{}, err)
					return
				}
				for _, pin := range page {
					if !e.offer(pin, yield) {
						return
					}
				}
				if len(page) == heldPage {
					backoff.Sleep(ctx, excessPause)
				}
			}
		}
		e.read = true
	}
}

// offer makes a task of a pin that has too many live holders now, and remembers one that
// may have too many later.
func (e *excess) offer(pin api.Pin, yield func(mover.Task, error) bool) (more bool) {
	_, spare, away := e.of(pin)
	if away {
		e.later(pin)
	}
	return spare <= 0 || yield(mover.Task{Pin: pin, Live: len(pin.Allocations)}, nil)
}

// later has a pin looked at again.
func (e *excess) later(pin api.Pin) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.next) <= excessOpen {
		e.next[pin.Cid] = true
	}
}

// of returns the holders of a pin and how many of them are too many. Drained and lost
// peers are left out: what they hold goes by itself. So are those that are away, and
// not lost yet.
func (e *excess) of(pin api.Pin) (holders []peer.ID, spare int, away bool) {
	if pin.IsEverywhere() || len(pin.Allocations) <= pin.ReplicationFactorMax || pin.Places() { // misplaced sees to these
		return nil, 0, false
	}
	if (doubts{e.c}).questioned(pin) { // it is not known yet which of them have it
		return nil, 0, true
	}
	if _, gives := e.c.state.Rebalance().Gives(pin.Cid, pin.Allocations); gives { // it is on its way to another
		return nil, 0, false
	}
	candidates, _ := e.c.pins.Look(nil)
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

// trim takes a pin from some of its holders. Those that have it whole stay.
func (e *excess) trim(ctx context.Context, task mover.Task, _ func(uint64)) error {
	info, err := e.looks.at(ctx, task.Pin, 0)
	if err == nil {
		err = e.drop(ctx, task.Pin, info)
	}
	if err != nil && !errors.Is(err, agreement.ErrNothingToDo) {
		e.later(task.Pin)
	}
	return err
}

// drop is trim when the holders have said how far they are.
func (e *excess) drop(ctx context.Context, pin api.Pin, info api.GlobalPinInfo) error {
	_, err := e.c.pins.Decide(ctx, pin.Cid, func(context.Context) (agreement.Command, error) {
		current, _, err := e.c.state.Get(pin.Cid.Cid)
		if err != nil {
			return nil, err
		}
		holders, spare, away := e.of(current)
		if current.Revision != pin.Revision && (spare > 0 || away) {
			e.later(current) // what the holders said was of another pin
		}
		if current.Revision != pin.Revision || spare <= 0 {
			return nil, agreement.ErrNothingToDo
		}
		drop, err := spareOf(holders, spare, func(id peer.ID) api.TrackerStatus { return info.PeerMap[id.String()].Status })
		if err != nil {
			return nil, err
		}
		current.Allocations = slices.DeleteFunc(slices.Clone(current.Allocations), func(id peer.ID) bool { return slices.Contains(drop, id) })
		return state.PinCommand{Pin: current, Expect: current.Revision, RequestID: agreement.NewRequestID(), At: e.c.wall()}, nil
	})
	return err
}

// spareOf chooses so many holders: those that do not have a pin whole first, and
// the last ones first. Errors: unavailable, if one does not say.
func spareOf(holders []peer.ID, spare int, status func(peer.ID) api.TrackerStatus) ([]peer.ID, error) {
	var out []peer.ID
	for _, whole := range []bool{false, true} {
		for _, id := range slices.Backward(holders) {
			switch has := status(id); {
			case has == api.StatusClusterError:
				return nil, api.Errorf(api.CodeUnavailable, "%s does not say whether it has the pin", id)
			case len(out) < spare && (has == api.StatusPinned) == whole:
				out = append(out, id)
			}
		}
	}
	return out, nil
}
