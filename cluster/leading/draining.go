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
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	// maxParallel limits the concurrent moves, and so the pins left over-replicated by a cancelled drain.
	drainParallel    = 512
	drainPause       = time.Second      // between two rounds
	drainRetry       = 15 * time.Second // after a round with failures; the backoff starts here
	drainRetryMost   = 2 * time.Minute
	retainedInterval = 2 * time.Second // minimum delay before a draining peer's pins are listed again
	slowMove         = 2 * time.Second // a move that takes longer is listed in the status
)

// source moves pins off the draining peers during one leadership term. A peer keeps a pin until the
// other holders have complete copies, so the number of copies never drops (INV-DRAIN).
type draining struct {
	c          *Duties
	poller     looks
	ids        []peer.ID // the draining peers
	nextRound  time.Time
	retryDelay time.Duration
	retained   map[peer.ID]*retained
	// copiedAt is a log index at which other peers had all everywhere pins, or 0.
	copiedAt uint64
}

func newDraining(c *Duties) *draining {
	return &draining{c: c, poller: looks{query: c.statuses.StatusOf}}
}

// Due returns the pins allocated to draining peers. Once there are none, it checks the everywhere
// pins and the retained pins: these need no reallocation, but other peers must have them before a
// draining peer can be removed.
func (d *draining) Due() *mover.Work {
	ids := d.c.activePeers()
	if !slices.Equal(ids, d.ids) {
		d.ids, d.nextRound, d.retryDelay, d.copiedAt, d.retained = ids, time.Time{}, drainRetry, 0, map[peer.ID]*retained{}
		d.c.drains.retain(ids)
	}
	if len(ids) == 0 || time.Now().Before(d.nextRound) {
		return nil
	}
	pins := d.c.state.Stats().Peers
	holding := slices.DeleteFunc(slices.Clone(ids), func(id peer.ID) bool { return pins[id] == 0 })
	work := &mover.Work{Why: "draining peers", Stands: func() bool { return slices.Equal(d.c.activePeers(), ids) },
		Move: d.move, AtOnce: drainParallel, Totals: &d.c.drains.totals}
	if len(holding) > 0 {
		work.Tasks = mover.FewestFirst(d.c.held(holding), func(pin api.Pin) (int, bool) {
			return len(pin.Allocations), slices.ContainsFunc(holding, func(id peer.ID) bool { return !pin.IsEverywhere() && pin.AllocatedTo(id) })
		})
		work.Done = func(failed int) { d.finishRound(holding, failed, 0) }
		return work
	}
	now, start, settled := d.c.state.Applied(), time.Now(), true
	shared := d.c.noEverywherePinSince(d.copiedAt)
	if shared {
		d.copiedAt = now
	}
	d.c.drains.update(ids, func(s *peerProgress) { settled = settled && s.copiedAt > 0 && s.retained == 0 })
	if shared && settled {
		d.c.drains.update(ids, func(s *peerProgress) { s.copiedAt = now })
		return nil
	}
	work.Tasks = func(ctx context.Context) iter.Seq2[mover.Task, error] {
		for _, id := range ids {
			d.checkRetained(ctx, id)
		}
		if shared {
			return func(func(mover.Task, error) bool) {}
		}
		return d.uncopied(ctx)
	}
	work.Done = func(failed int) {
		if d.finishRound(ids, failed, now); failed == 0 {
			d.copiedAt = now
			d.nextRound = time.Now().Add(max(retainedInterval, 10*time.Since(start)))
		}
	}
	return work
}

// finishRound records the result of a round and schedules the next. copiedAt is the log index at
// which the round checked the everywhere pins, or 0 if it did not.
func (d *draining) finishRound(ids []peer.ID, failed int, copiedAt uint64) {
	if failed > 0 {
		copiedAt = 0
	}
	d.c.drains.update(ids, func(s *peerProgress) {
		s.problems, s.found, s.copiedAt = s.found, nil, copiedAt
		if len(s.problems) > 0 { // a problem blocks only the drain of its own peer
			s.copiedAt = 0
		}
	})
	if failed == 0 {
		d.nextRound, d.retryDelay = time.Now().Add(drainPause), drainRetry
		return
	}
	d.nextRound = time.Now().Add(d.retryDelay)
	d.retryDelay = min(2*d.retryDelay, drainRetryMost)
}

// uncopied lists the everywhere pins that the other peers do not have yet.
func (d *draining) uncopied(ctx context.Context) iter.Seq2[mover.Task, error] {
	return func(yield func(mover.Task, error) bool) {
		for page, err := range d.c.pages(ctx, api.PinFilter{Peer: d.ids[0]}) {
			if err != nil {
				yield(mover.Task{}, err)
				return
			}
			for batch := range slices.Chunk(page, lookBatch) {
				for i, info := range d.c.statuses.StatusOf(ctx, batch, api.StatusQuery{}) {
					if verdict, _ := d.compare(batch[i], info); verdict != copied && !yield(mover.Task{Pin: batch[i], Live: len(info.PeerMap)}, nil) {
						return
					}
				}
			}
		}
	}
}

// move allocates a pin to other peers, waits until they have it, and releases the draining holders.
func (d *draining) move(ctx context.Context, task mover.Task, spend func(uint64)) (err error) {
	defer func() {
		moved := err == nil || errors.Is(err, agreement.ErrNothingToDo)
		d.c.drains.update(d.ids, func(s *peerProgress) { s.noteFinished(task.Pin, moved) })
	}()
	empty := map[peer.ID]time.Time{}
	for start, pin := time.Now(), task.Pin; ; {
		d.noteEmpty(empty, pin)
		pin, err = d.addHolders(ctx, task.Pin, spend)
		if err != nil {
			return d.recordProblem(task.Pin, err)
		}
		info, err := d.poller.Status(ctx, pin, time.Since(start)/4) // poll less often for large pins
		if err != nil {
			return err
		}
		switch verdict, why := d.compare(pin, withEmpty(info, pin, empty)); {
		case verdict == stuck:
			return d.recordProblem(pin, errors.New(why))
		case verdict == underWay:
			if time.Since(start) >= slowMove {
				d.c.drains.update(d.holding(pin), func(s *peerProgress) { s.noteWaiting(pin, why) })
			}
		case pin.IsEverywhere():
			return agreement.ErrNothingToDo
		default:
			if err := d.release(ctx, pin); !errors.Is(err, errChanged) {
				d.c.account(err, info, spend)
				return d.recordProblem(pin, err)
			}
		}
	}
}

// noteEmpty records the draining peers that have no block of a pin, with the time of the pin's last
// request. Call it before the pin gets new holders: that queues it again on every holder, and the
// status of a queued pin does not say whether the peer has its blocks.
func (d *draining) noteEmpty(empty map[peer.ID]time.Time, pin api.Pin) {
	for _, id := range d.holding(pin) {
		if !d.c.peers.MayHave(id, pin) {
			empty[id] = pin.Timestamp
		}
	}
}

// withEmpty shows the peers that noteEmpty recorded as failed, so the drain does not wait for
// another attempt, unless they got a block or the pin was requested again since.
func withEmpty(info api.GlobalPinInfo, pin api.Pin, empty map[peer.ID]time.Time) api.GlobalPinInfo {
	for id, requested := range empty {
		short := info.PeerMap[id.String()]
		if requested.Equal(pin.Timestamp) && short.Blocks == 0 && short.Status.Match(api.StatusPinQueued|api.StatusPinning) {
			short.Status = api.StatusPinError
			info.PeerMap[id.String()] = short
		}
	}
	return info
}

// recordProblem records err as the reason why a pin did not move, and returns it.
func (d *draining) recordProblem(pin api.Pin, err error) error {
	if err != nil && !errors.Is(err, agreement.ErrNothingToDo) {
		d.c.drains.update(d.holding(pin), func(s *peerProgress) {
			if len(s.found) < problemsKept {
				s.found = append(s.found, api.DrainProblem{Cid: pin.Cid, Name: pin.Name, Error: err.Error()})
			}
		})
	}
	return err
}

// holding returns the draining peers that a pin is allocated to.
func (d *draining) holding(pin api.Pin) []peer.ID {
	return slices.DeleteFunc(slices.Clone(d.ids), func(id peer.ID) bool { return !pin.AllocatedTo(id) })
}

// addHolders adds replacements for the draining holders, as far as peers are available, and returns
// the updated pin. It returns agreement.ErrNothingToDo if no draining peer holds the pin.
func (d *draining) addHolders(ctx context.Context, pin api.Pin, spend func(uint64)) (api.Pin, error) {
	var current api.Pin
	result, err := d.c.pins.Decide(ctx, pin.Cid, func(ctx context.Context) (agreement.Command, error) {
		var exists bool
		var err error
		current, exists, err = d.c.state.Get(pin.Cid.Cid)
		if err != nil {
			return nil, err
		}
		if !exists || current.IsEverywhere() {
			return nil, agreement.ErrNothingToDo
		}
		return d.c.pins.Replace(ctx, current, nil, false)
	})
	switch {
	case err == nil:
		spend(d.c.toFetch(ctx, current, result.Pin, 0))
		current = result.Pin
	case !errors.Is(err, agreement.ErrNothingToDo):
		return api.Pin{}, err
	}
	if !slices.ContainsFunc(d.ids, current.AllocatedTo) {
		return api.Pin{}, agreement.ErrNothingToDo
	}
	return current, nil
}

var errChanged = errors.New("pin changed concurrently")

// release removes the draining peers from a pin that the other holders have. It returns
// relocate.ErrChanged if the pin has a newer revision.
func (d *draining) release(ctx context.Context, pin api.Pin) error {
	_, err := d.c.pins.Decide(ctx, pin.Cid, func(context.Context) (agreement.Command, error) {
		current, _, err := d.c.state.Get(pin.Cid.Cid)
		if err != nil {
			return nil, err
		}
		if current.Revision != pin.Revision {
			return nil, errChanged
		}
		// Keep a peer whose drain started after the status check: it was counted as a remaining copy.
		current.Allocations = slices.DeleteFunc(slices.Clone(current.Allocations), func(id peer.ID) bool {
			return slices.Contains(d.ids, id) && d.c.peers.Draining(id)
		})
		if len(current.Allocations) == len(pin.Allocations) {
			return nil, agreement.ErrNothingToDo // the drain was cancelled
		}
		return state.PinCommand{Pin: current, Expect: pin.Revision, RequestID: agreement.NewRequestID(), At: d.c.wall()}, nil
	})
	return err
}

// Verdict says whether the leaving holders of a pin may be released.
type verdict int

const (
	underWay verdict = iota
	copied           // the other holders have the pin
	stuck            // the other holders will not have it soon
)

// compare decides whether the draining holders of a pin may be released. It waits for a briefly
// absent peer that could hold the pin; otherwise a drain during a restart would leave fewer copies
// than the cluster can keep.
func (d *draining) compare(pin api.Pin, info api.GlobalPinInfo) (verdict, string) {
	var others, leaving []api.PinInfoShort
	away := 0
	candidates, _ := d.c.pins.Look(nil)
	for _, candidate := range candidates {
		short := info.PeerMap[candidate.ID.String()]
		view, known := d.c.peers.View(candidate.ID)
		switch {
		case pin.AllocatedTo(candidate.ID) && candidate.Leaving:
			leaving = append(leaving, short)
		case pin.AllocatedTo(candidate.ID) && candidate.Live:
			others = append(others, short)
		case !known || candidate.Live && !candidate.Leaving && view.State != api.PeerUp && view.Report.NodeError == "":
			away++
		}
	}
	return compareCopies(&pin, others, leaving, max(1, pin.ReplicationFactorMin, min(pin.ReplicationFactorMax, len(others)+away)))
}

// CompareCopies checks that there are at least wanted other holders and that each has a complete
// copy or, if no leaving holder has one, at least as many blocks. The string explains any verdict but
// Copied.
//
// The blocks of a pin that exceeds its max-size go with the next GC. They count only if all leaving
// holders also refused the pin and never had a complete copy.
func compareCopies(pin *api.Pin, others, leaving []api.PinInfoShort, wanted int) (verdict, string) {
	if len(others) < wanted {
		return stuck, fmt.Sprintf("only %d other peers can hold the pin and %d are needed; "+
			"restart the peers that are down, add peers, or lower its replication factors", len(others), wanted)
	}
	complete, refused, blocks := false, true, uint64(0)
	for _, short := range leaving {
		refused = refused && short.Status == api.StatusPinError && short.Reason == api.ReasonTooLarge
		switch short.Status {
		case api.StatusPinError, api.StatusUnexpectedlyUnpinned:
			blocks = max(blocks, short.Blocks)
		default:
			complete = true // or may be soon, or the status is unknown
		}
	}
	out, why := copied, ""
	for _, short := range others {
		tooLarge := pin.MaxSize > 0 && short.ErrorCode == api.CodeTooLarge
		switch {
		case short.Status == api.StatusPinned, !complete && short.Blocks >= blocks && (refused || !tooLarge):
		case refused && tooLarge && pin.Exceeded(short.Bytes): // no peer can fetch more of it
		case short.Status&(api.StatusError|api.StatusUnexpectedlyUnpinned) != 0:
			why := fmt.Sprintf("%s does not have it: %s", short.PeerName, short.Error)
			if tooLarge && pin.Exceeded(short.Bytes) {
				why += "; pin it again with a larger --max-size, or without one"
			}
			return stuck, why
		default:
			out, why = underWay, fmt.Sprintf("%s is still fetching it", short.PeerName)
		}
	}
	return out, why
}
