package restore

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pinwait"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	waitInterval = 100 * time.Millisecond
	// settleTime is how long a chunk may go without a finished pin before the rest are set aside.
	settleTime = time.Second
	// The log says what the wait is for after firstNote, and then every noteInterval.
	firstNote, noteInterval = 10 * time.Second, time.Minute
	// maxSlow limits the memory for the pins that are set aside.
	maxSlow = 50_000
)

// waiter waits for the pins that pace has left. Most are finished by then, which a check tells at
// little cost. The others get the statuses and the rules of any other wait.
type waiter struct {
	*run
	slow     pinwait.List
	pinsOf   map[api.Cid]uint64 // of the CIDs in slow
	unlisted []sentCid          // those for which slow found no status
	nextNote time.Time
	checked  uint64 // CIDs of the spool that were finished or set aside
}

func (r *run) wait(ctx context.Context) error {
	if r.WaitTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, r.WaitTimeout, ErrWaitTimeout)
		defer cancel()
	}
	w := &waiter{run: r, pinsOf: map[api.Cid]uint64{}, nextNote: time.Now().Add(firstNote)}
	w.slow = pinwait.List{Target: api.StatusPinned, Interval: 2 * waitInterval,
		Progress: func(unfinished []api.GlobalPinInfo) { w.show(); w.note(unfinished) },
		Finished: w.slowFinished, Failure: func(error) {},
		Statuses: func(ctx context.Context, cids []api.Cid) iter.Seq2[api.GlobalPinInfo, error] {
			return r.cluster.StatusAll(ctx, api.StatusQuery{Cids: cids, OmitRemote: true})
		}}
	err := w.waitForAll(ctx)
	switch {
	case err != nil && errors.Is(context.Cause(ctx), ErrWaitTimeout):
		return fmt.Errorf("%w after %s with %d CIDs not pinned yet; their holders continue, and another run restores any webhooks",
			ErrWaitTimeout, r.WaitTimeout, r.sent.cids-w.done())
	case err != nil:
		return fmt.Errorf("the restore is incomplete; run it again to continue: wait for the pins: %w", err)
	}
	return nil
}

func (w *waiter) waitForAll(ctx context.Context) error {
	for chunk, err := range w.sent.chunks() {
		if err == nil {
			err = w.settle(ctx, chunk, w.setAside)
		}
		if err != nil {
			return err
		}
		w.checked += uint64(len(chunk))
		if w.show(); w.slow.Left() >= maxSlow {
			if err := w.waitForSlow(ctx); err != nil {
				return err
			}
		}
	}
	return w.waitForSlow(ctx)
}

// pace holds back the next batch while the holders finish this one, so that their queues stay short. It leaves
// the slow pins to wait.
func (r *run) pace(ctx context.Context, items []*item) error {
	var sent []sentCid
	for _, it := range items {
		if it.awaited > 0 {
			sent = append(sent, sentCid{cid: it.cid, pins: it.awaited})
		}
	}
	return r.settle(ctx, sent, func(slow sentCid, _ api.RestoreState) { r.sent.add(slow.cid, slow.pins) })
}

// settle polls CIDs while they keep finishing on all their holders, and passes the rest to setAside with r.mu held.
func (r *run) settle(ctx context.Context, left []sentCid, setAside func(sentCid, api.RestoreState)) error {
	for progressed := time.Now(); len(left) > 0; {
		cids := make([]api.Cid, len(left))
		for i, sent := range left {
			cids[i] = sent.cid
		}
		states, err := r.check(ctx, cids)
		if err != nil {
			return err
		}
		stalled := time.Since(progressed) > settleTime
		r.update(func() {
			left = slices.DeleteFunc(left, func(sent sentCid) bool {
				switch state := states[sent.cid]; {
				case state.Copies > 0 && state.Copies >= state.Needed && state.Pending == 0:
					r.summary.Pinned, progressed = r.summary.Pinned+sent.pins, time.Now()
				case !stalled:
					return false
				default:
					setAside(sent, state)
				}
				return true
			})
		})
		if len(left) > 0 && !backoff.Sleep(ctx, waitInterval) {
			return context.Cause(ctx)
		}
	}
	return nil
}

func (w *waiter) setAside(sent sentCid, state api.RestoreState) {
	if w.pinsOf[sent.cid] == 0 { // its claims may have been in two batches
		w.slow.Add(pinwait.Pin{Cid: sent.cid, Limit: state.Needed})
	}
	w.pinsOf[sent.cid] += sent.pins
}

// waitForSlow also waits for the entries of a trash, which have no status, while a holder works on them.
func (w *waiter) waitForSlow(ctx context.Context) error {
	err := w.slow.Wait(ctx)
	for err == nil && len(w.unlisted) > 0 {
		var pending []sentCid
		err = w.settle(ctx, w.unlisted, func(sent sentCid, state api.RestoreState) {
			switch {
			case state.Copies > 0:
				w.summary.Pinned += sent.pins
			case state.Pending > 0:
				pending = append(pending, sent)
			default:
				w.summary.Failures++
				w.Failure(api.RestoreFailure{Cid: sent.cid, Reason: api.CodeNotFound,
					Message: "it was unpinned during the restore, or no holder has completed it; restore it again with --cid"})
			}
		})
		if err == nil {
			w.unlisted = pending
		}
		w.show()
	}
	return err
}

func (w *waiter) slowFinished(c api.Cid, err error) {
	switch {
	case err == nil:
		w.summary.Pinned += w.pinsOf[c]
	case api.CodeOf(err) == api.CodeNotFound:
		w.unlisted = append(w.unlisted, sentCid{cid: c, pins: w.pinsOf[c]})
	default:
		w.fail(api.RestoreFailure{Cid: c, Reason: api.CodeOf(err), Message: err.Error()})
	}
	delete(w.pinsOf, c)
}

func (w *waiter) done() uint64 {
	return w.checked - min(w.checked, uint64(len(w.pinsOf)+len(w.unlisted)))
}

func (w *waiter) show() {
	if w.Waiting != nil {
		w.Waiting(w.done(), w.sent.cids)
	}
}

// note names one of the pins that a long wait is for.
func (w *waiter) note(unfinished []api.GlobalPinInfo) {
	if len(unfinished) == 0 || time.Now().Before(w.nextNote) {
		return
	}
	w.nextNote = time.Now().Add(noteInterval)
	fmt.Fprintf(w.Log, "%d of %d CIDs are pinned; waiting for the holders of %s, which has %s\n", w.done(), w.sent.cids,
		unfinished[0].Cid, english.Plural(copies.In(unfinished[0]).Complete, "complete copy", "complete copies"))
}
