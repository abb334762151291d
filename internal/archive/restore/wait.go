package restore

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pinwait"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	waitInterval = 100 * time.Millisecond
	// settleTime is how long a chunk may go without a finished pin before the rest are set aside.
	settleTime = time.Second
	// maxSlow limits the memory for the pins that are set aside.
	maxSlow = 50_000
)

// waiter waits for the pins whose content was sent. Nearly all are finished by then, which a check tells at
// little cost. The others get the statuses and the rules of any other wait.
type waiter struct {
	*run
	slow     pinwait.List
	pinsOf   map[api.Cid]uint64 // of the CIDs in slow
	finished uint64             // CIDs that did not get there
}

func (r *run) wait(ctx context.Context) error {
	if r.WaitTimeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, r.WaitTimeout, ErrWaitTimeout)
		defer cancel()
	}
	w := &waiter{run: r, pinsOf: map[api.Cid]uint64{}}
	w.slow = pinwait.List{Target: api.StatusPinned, Interval: 2 * waitInterval,
		Progress: func([]api.GlobalPinInfo) { w.show() },
		Finished: func(c api.Cid, err error) { w.slowFinished(ctx, c, err) }, Failure: func(error) {},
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
			err = w.settle(ctx, chunk)
		}
		if err == nil && w.slow.Left() >= maxSlow {
			err = w.slow.Wait(ctx)
		}
		if err != nil {
			return err
		}
	}
	return w.slow.Wait(ctx)
}

// settle polls a chunk while its pins keep finishing on all their holders, and sets the rest aside.
func (w *waiter) settle(ctx context.Context, chunk []sentCid) error {
	for progressed := time.Now(); ; {
		cids := make([]api.Cid, len(chunk))
		for i, sent := range chunk {
			cids[i] = sent.cid
		}
		states, err := w.check(ctx, cids)
		if err != nil {
			return err
		}
		stalled := time.Since(progressed) > settleTime
		chunk = slices.DeleteFunc(chunk, func(sent sentCid) bool {
			switch state := states[sent.cid]; {
			case state.Copies > 0 && state.Copies >= state.Needed && state.Pending == 0:
				w.finished, w.summary.Pinned, progressed = w.finished+1, w.summary.Pinned+sent.pins, time.Now()
			case !stalled:
				return false
			case w.pinsOf[sent.cid] > 0: // its claims were in two batches
				w.finished, w.pinsOf[sent.cid] = w.finished+1, w.pinsOf[sent.cid]+sent.pins
			default:
				w.pinsOf[sent.cid] = sent.pins
				w.slow.Add(pinwait.Pin{Cid: sent.cid, Limit: state.Needed})
			}
			return true
		})
		if w.show(); len(chunk) == 0 {
			return nil
		}
		if !backoff.Sleep(ctx, waitInterval) {
			return context.Cause(ctx)
		}
	}
}

func (w *waiter) slowFinished(ctx context.Context, c api.Cid, err error) {
	if api.CodeOf(err) == api.CodeNotFound { // an entry of a trash has no status
		if states, _ := w.check(ctx, []api.Cid{c}); states[c].Copies > 0 {
			err = nil
		}
	}
	if err != nil {
		w.fail(api.RestoreFailure{Cid: c, Reason: api.CodeOf(err), Message: err.Error()})
	} else {
		w.summary.Pinned += w.pinsOf[c]
	}
	delete(w.pinsOf, c)
}

func (w *waiter) done() uint64 { return w.finished + uint64(w.slow.Reached+w.slow.Failed) }

func (w *waiter) show() {
	if w.Waiting != nil {
		w.Waiting(w.done(), w.sent.cids)
	}
}
