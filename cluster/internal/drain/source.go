package drain

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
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
	// maxParallel limits the concurrent moves, and so the pins left over-replicated by a cancelled drain.
	maxParallel      = 512
	retainedInterval = 2 * time.Second // minimum delay before a draining peer's pins are listed again
	slowMove         = 2 * time.Second // a move that takes longer is listed in the status
)

// source moves pins off the draining peers during one leadership term. A peer keeps a pin until the
// other holders have complete copies, so the number of copies never drops (INV-DRAIN).
type source struct {
	*Drainer
	ids        []peer.ID // the draining peers
	nextRound  time.Time
	retryDelay time.Duration
	retained   map[peer.ID]*retained
	// copiedAt is a log index at which other peers had all pins that belong on every peer, or 0.
	copiedAt uint64
}

// Due returns the pins allocated to draining peers. Once there are none, it checks the pins that
// are on every peer or were reallocated earlier: these need no move, but other peers must have them
// before a draining peer can be removed.
func (d *source) Due() *mover.Work {
	ids := d.activePeers()
	if !slices.Equal(ids, d.ids) {
		d.ids, d.nextRound, d.retryDelay, d.copiedAt, d.retained = ids, time.Time{}, relocate.RetryDelay, 0, map[peer.ID]*retained{}
		d.progress.retain(ids)
	}
	if len(ids) == 0 || time.Now().Before(d.nextRound) {
		return nil
	}
	pins := d.State.Stats().Peers
	holding := slices.DeleteFunc(slices.Clone(ids), func(id peer.ID) bool { return pins[id] == 0 })
	work := &mover.Work{Why: "draining peers", Stands: func() bool { return slices.Equal(d.activePeers(), ids) },
		Move: d.move, AtOnce: maxParallel, Totals: &d.Totals}
	if len(holding) > 0 {
		work.Tasks = mover.FewestFirst(d.Relocator.PinsOf(holding), func(pin api.Pin) (int, bool) {
			return len(pin.Allocations), !pin.IsEverywhere() && slices.ContainsFunc(holding, pin.AllocatedTo)
		})
		work.Done = func(failed int) { d.finishRound(holding, failed, 0) }
		return work
	}
	now, settled := d.State.Applied(), true
	shared := d.noEverywherePinSince(d.copiedAt)
	if shared {
		d.copiedAt = now
	}
	d.progress.update(ids, func(s *peerProgress) { settled = settled && s.copiedAt > 0 && s.retained == 0 })
	if shared && settled {
		d.progress.update(ids, func(s *peerProgress) { s.copiedAt = now })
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
	var scan time.Duration
	work.Tasks = relocate.TimeScan(work.Tasks, &scan)
	work.Done = func(failed int) {
		if d.finishRound(ids, failed, now); failed == 0 {
			d.copiedAt = now
			d.nextRound = time.Now().Add(max(retainedInterval, 10*scan))
		}
	}
	return work
}

// finishRound records the result of a round and schedules the next. copiedAt is the log index at
// which the round checked the pins that belong on every peer, or 0 if it did not.
func (d *source) finishRound(ids []peer.ID, failed int, copiedAt uint64) {
	if failed > 0 {
		copiedAt = 0
	}
	d.progress.update(ids, func(s *peerProgress) {
		s.problems, s.found, s.copiedAt = s.found, nil, copiedAt
		if len(s.problems) > 0 { // a problem blocks only the drain of its own peer
			s.copiedAt = 0
		}
	})
	if failed == 0 {
		d.nextRound, d.retryDelay = time.Now().Add(relocate.RoundPause), relocate.RetryDelay
		return
	}
	d.nextRound = time.Now().Add(d.retryDelay)
	d.retryDelay = min(2*d.retryDelay, relocate.MaxRetryDelay)
}

// uncopied lists the pins that belong on every peer and that the remaining peers do not have yet.
func (d *source) uncopied(ctx context.Context) iter.Seq2[mover.Task, error] {
	return func(yield func(mover.Task, error) bool) {
		for page, err := range d.Relocator.Pages(ctx, api.PinFilter{Peer: d.ids[0]}) {
			if err != nil {
				yield(mover.Task{}, err)
				return
			}
			for batch := range slices.Chunk(page, relocate.BatchSize) {
				for i, info := range d.Relocator.Ask.Holdings(ctx, batch...) {
					reports := copies.In(info)
					verdict, _ := d.compare(batch[i], reports, nil)
					if verdict != layout.Copied && !yield(mover.Task{Pin: batch[i], Live: reports.Total()}, nil) {
						return
					}
				}
			}
		}
	}
}

// move allocates a pin to other peers, waits until they have it, and releases the draining holders.
func (d *source) move(ctx context.Context, task mover.Task, spend func(uint64)) (err error) {
	defer func() {
		moved := err == nil || errors.Is(err, agreement.ErrNothingToDo)
		d.progress.update(d.ids, func(s *peerProgress) { s.noteFinished(task.Pin, moved) })
	}()
	empty := map[peer.ID]time.Time{}
	progress := d.Relocator.Follow()
	defer progress.Close()
	for start, pin := time.Now(), task.Pin; ; {
		d.noteEmpty(empty, pin)
		pin, err = d.addHolders(ctx, task.Pin, spend)
		if err != nil {
			return d.recordProblem(task.Pin, err)
		}
		info, err := progress.Next(ctx, pin)
		if errors.Is(err, relocate.ErrChanged) {
			continue
		}
		if err != nil {
			return err
		}
		switch verdict, why := d.compare(pin, copies.In(info), empty); {
		case verdict == layout.Stuck:
			return d.recordProblem(pin, d.Relocator.StuckError(info, why))
		case verdict == layout.InProgress:
			if time.Since(start) >= slowMove {
				d.progress.update(d.holding(pin), func(s *peerProgress) { s.noteWaiting(pin, why) })
			}
		case pin.IsEverywhere():
			return agreement.ErrNothingToDo
		default:
			if err := d.release(ctx, pin); !errors.Is(err, relocate.ErrChanged) {
				d.Relocator.Account(err, pin, info, spend)
				return d.recordProblem(pin, err)
			}
		}
	}
}

// noteEmpty records the draining peers that have no block of a pin, with the time of the pin's last
// request. Call it before the pin gets new holders: that queues it again on every holder, and the
// status of a queued pin does not say whether the peer has its blocks.
func (d *source) noteEmpty(empty map[peer.ID]time.Time, pin api.Pin) {
	for _, id := range d.holding(pin) {
		if !d.Peers.MayHave(id, pin) {
			empty[id] = pin.LastRequested()
		}
	}
}

// failIfEmpty marks a draining peer as failed if it had no block of the pin as last requested at emptyAt, so
// the drain does not wait for another attempt, unless it got a block or the pin was requested again since.
func failIfEmpty(short api.PinInfoShort, pin api.Pin, emptyAt time.Time) api.PinInfoShort {
	empty := short.Blocks == 0 && short.Reason != api.ReasonIncomplete // a copy that was complete has no count while queued
	if emptyAt.Equal(pin.LastRequested()) && empty && short.Status.Match(api.StatusPinQueued|api.StatusPinning) {
		short.Status = api.StatusPinError
	}
	return short
}

// recordProblem records err as the reason why a pin did not move, and returns it.
func (d *source) recordProblem(pin api.Pin, err error) error {
	if err != nil && !errors.Is(err, agreement.ErrNothingToDo) {
		d.progress.update(d.holding(pin), func(s *peerProgress) {
			if len(s.found) < relocate.MaxExamples {
				s.found = append(s.found, api.DrainProblem{Cid: pin.Cid, Name: pin.Name, Error: err.Error()})
			}
		})
	}
	return err
}

// holding returns the draining peers that a pin is allocated to.
func (d *source) holding(pin api.Pin) []peer.ID {
	return slices.DeleteFunc(slices.Clone(d.ids), func(id peer.ID) bool { return !pin.AllocatedTo(id) })
}

// addHolders adds replacements for the draining holders, as far as peers are available, and returns
// the updated pin. It returns agreement.ErrNothingToDo if no draining peer holds the pin.
func (d *source) addHolders(ctx context.Context, pin api.Pin, spend func(uint64)) (api.Pin, error) {
	current, err := d.Relocator.Reallocate(ctx, pin.Cid, nil, spend)
	if err != nil && !errors.Is(err, agreement.ErrNothingToDo) {
		return api.Pin{}, err
	}
	if !slices.ContainsFunc(d.ids, current.AllocatedTo) {
		return api.Pin{}, agreement.ErrNothingToDo
	}
	return current, nil
}

// release removes the draining peers from a pin that the other holders have. It returns
// relocate.ErrChanged if the pin has a newer revision.
func (d *source) release(ctx context.Context, pin api.Pin) error {
	_, err := d.Relocator.Update(ctx, pin.Cid, func(_ context.Context, current api.Pin, _ bool) (agreement.Command, error) {
		if current.Revision != pin.Revision {
			return nil, relocate.ErrChanged
		}
		// Keep a peer whose drain started after the status check: it was counted as a remaining copy.
		current.Allocations = slices.DeleteFunc(slices.Clone(current.Allocations), func(id peer.ID) bool {
			return slices.Contains(d.ids, id) && d.Peers.Draining(id)
		})
		if len(current.Allocations) == len(pin.Allocations) {
			return nil, agreement.ErrNothingToDo // the drain was cancelled
		}
		if len(current.Allocations) == 0 { // it has no copy and fits nowhere, but needs a holder to report and retry it
			candidates, _ := d.Pins.Look(nil)
			candidates = slices.DeleteFunc(slices.Clone(candidates), func(c allocator.Candidate) bool {
				return !c.Usable || c.Leaving || c.Violates(current.Require, current.Avoid)
			})
			if len(candidates) == 0 {
				return nil, api.Errorf(api.CodeNotEnoughPeers, "no other peer can take %s; see 'cluster-ctl peers ls' for their states and tags", pin.Cid)
			}
			emptiest := slices.MaxFunc(candidates, func(a, b allocator.Candidate) int { return cmp.Compare(a.Free, b.Free) })
			current.Allocations = []peer.ID{emptiest.ID}
		}
		return d.Relocator.PinCommand(current, pin.Revision), nil
	})
	return err
}

// compare decides whether the draining holders of a pin may be released. It waits for a briefly
// absent peer that could hold the pin; otherwise a drain during a restart would leave fewer copies
// than the cluster can keep.
func (d *source) compare(pin api.Pin, reports copies.Reports, empty map[peer.ID]time.Time) (layout.Verdict, string) {
	var others, leaving []api.PinInfoShort
	away := 0
	candidates, _ := d.Pins.Look(nil)
	for _, candidate := range candidates {
		short := reports.Holder(candidate.ID).PinInfoShort
		if at, noted := empty[candidate.ID]; noted {
			short = failIfEmpty(short, pin, at)
		}
		view, known := d.Peers.View(candidate.ID)
		switch {
		case pin.AllocatedTo(candidate.ID) && candidate.Leaving:
			leaving = append(leaving, short)
		case pin.AllocatedTo(candidate.ID) && candidate.Live:
			others = append(others, short)
		case !known || candidate.Live && !candidate.Leaving && view.State != api.PeerUp && view.Report.NodeError == "":
			away++
		}
	}
	lo, hi := max(1, pin.ReplicationFactorMin), pin.ReplicationFactorMax
	if len(leaving) > 0 && !slices.ContainsFunc(leaving, mayHaveCopy) {
		if shallow, never := d.neverComplete(pin); never {
			lo, hi = shallow.ReplicationFactorMin, shallow.ReplicationFactorMax
			for i := range leaving {
				leaving[i].NextAttempt = nil // do not wait for a full peer to abandon the pin
			}
		}
	}
	wanted := max(lo, min(hi, len(others)+away))
	verdict, why := layout.Of(pin).MayRelease(others, leaving, wanted)
	if len(others) < wanted {
		why += d.whyUnusable(reports.Bytes, func(c allocator.Candidate) bool { return c.Live && pin.AllocatedTo(c.ID) })
	}
	return verdict, why
}

// mayHaveCopy is false for a holder that found no block of a pin, or cannot store all of it.
func mayHaveCopy(short api.PinInfoShort) bool {
	return short.Status != api.StatusPinError || short.Blocks > 0 && !short.Abandoned() && !short.Reason.NoCapacity()
}
