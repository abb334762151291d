package pintracker

import (
	"context"
	"fmt"
	"time"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

const (
	// unpinPauseFactor is the pause after a batch of unpins while new pins arrive, as a multiple of the
	// batch's duration. Unpinning costs the node more than pinning.
	unpinPauseFactor = 7
	maxUnpinPause    = 10 * time.Second
	// maxUnpinDelay is how long pauses may delay an unpin. Beyond it the unpinner does not pause, so
	// that the disk does not fill.
	maxUnpinDelay = 5 * time.Minute
)

// unpinner removes, in batches, the pins that are no longer allocated to this peer. Unpins are not
// urgent, so it yields most of its time to new pins as long as it keeps up.
type unpinner struct {
	reconciler *reconciler
	node       Node
	orphans    Strays
	released   Released
	mayUnpin   func(context.Context) error             // Deps.MayUnpin
	needed     func(context.Context, []cid.Cid) []bool // Deps.Needed; may be nil
	outage     *nodeOutage
	wake       signal
}

func (u *unpinner) run(ctx context.Context) error {
	queue := store.NewQueue(record.Unpin)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		if u.outage.ongoing(ctx) {
			backoff.Sleep(ctx, outagePollInterval)
			continue
		}
		ops, waited, wait, err := u.start(queue)
		if err != nil {
			return err
		}
		if len(ops) > 0 {
			begun := time.Now()
			if err := u.unpin(ctx, ops); err != nil {
				return err
			}
			if took := time.Since(begun); waited < maxUnpinDelay && u.reconciler.newPinSince(begun) {
				backoff.Sleep(ctx, min(unpinPauseFactor*took, maxUnpinPause))
			}
			continue
		}
		worker.Report(ctx, nil)
		timer.Reset(wait)
		select {
		case <-u.wake:
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	return nil
}

// start begins up to batchSize due unpins. waited is the queueing delay of the last one, an upper
// bound for those still queued. If none is due, wait is the time until one is.
func (u *unpinner) start(queue *store.Queue) (ops []*op, waited, wait time.Duration, err error) {
	err = u.reconciler.update(func(b *store.Batch) error {
		now := u.reconciler.clock.tick()
		for len(ops) < batchSize {
			p, found, err := queue.Peek(u.reconciler.store, now, nil)
			if err != nil {
				return err
			}
			if !found {
				break
			}
			queue.Pop()
			waited = p.Waited(now)
			o, err := u.reconciler.begin(b, p, nil, now)
			if err != nil {
				return err
			}
			if o != nil {
				ops = append(ops, o)
			}
		}
		wait = queue.Wait(now, time.Hour)
		return nil
	})
	return ops, waited, wait, err
}

func (u *unpinner) unpin(ctx context.Context, ops []*op) error {
	ops, err := u.postponeMoved(ctx, ops)
	if err == nil {
		ops, err = u.postponeNeeded(ctx, ops)
	}
	if err != nil || len(ops) == 0 {
		return err
	}
	if err := u.reconciler.syncQueued(ops); err != nil {
		return err
	}
	failed := runBatch(ctx, ops, func(ctx context.Context, from, to int) error { return u.unpinInNode(ctx, ops[from:to]) })
	worker.Report(ctx, batchError(ops, failed))
	outage := u.outage.causedAny(ctx, failed)
	return u.reconciler.finish(ops, func(o *op, rec record.Record, now int64) record.Record {
		switch err := failed[o]; {
		case err == nil:
			rec.Status = api.StatusUnpinned
			return rec
		case ctx.Err() != nil, outage:
			return aborted(ctx, rec, now)
		default:
			return u.reconciler.policy.Failed(rec, api.StatusUnpinError, err, now)
		}
	})
}

// postponeMoved postpones the unpins of moved pins that their new holders do not have yet, and
// returns the rest. A replica is thus dropped only when enough others exist, whatever caused the move.
func (u *unpinner) postponeMoved(ctx context.Context, ops []*op) ([]*op, error) {
	keep := make([]bool, len(ops))
	var checks errgroup.Group
	checks.SetLimit(maxReleaseChecks)
	for i, o := range ops {
		// Reread the pin: o.pin may be stale by now.
		pin, here, err := u.reconciler.desired(o.cid)
		if err != nil {
			return nil, err
		}
		if pin.Revision != 0 && !here {
			checks.Go(func() error { keep[i] = !u.rejected(ctx, o) && !u.released(ctx, pin); return nil })
		}
	}
	_ = checks.Wait() // the goroutines return no errors
	return u.postpone(ops, keep, "unpin postponed until enough of the new holders have the pin and have verified it")
}

// postpone requeues the operations for which keep is set, showing why to users, and returns the rest.
func (u *unpinner) postpone(ops []*op, keep []bool, why string) ([]*op, error) {
	var free, held []*op
	for i, k := range keep {
		if k {
			held = append(held, ops[i])
		} else {
			free = append(free, ops[i])
		}
	}
	if len(held) == 0 {
		return free, nil
	}
	return free, u.reconciler.finish(held, func(o *op, rec record.Record, now int64) record.Record {
		return record.Postponed(rec, o.pin, why, now)
	})
}

// rejected reports whether this peer failed to fetch a moved pin for its size or for lack of space,
// and so can drop it at once. Its partial data is already garbage, and its new holders may never
// get it. The node is checked as well, since it may hold an earlier, shallower pin of the CID.
func (u *unpinner) rejected(ctx context.Context, o *op) bool {
	if !o.rec.Rejected() {
		return false
	}
	id, err := keyToCID(o.cid)
	if err != nil {
		return false
	}
	kept, err := u.node.Kept(ctx, []cid.Cid{id})
	return err == nil && !kept[0]
}

// postponeNeeded postpones the unpins that Deps.Needed objects to, and returns the rest. Their
// records stay queued, so the node keeps its pins across a restart, too (INV-LINKED).
func (u *unpinner) postponeNeeded(ctx context.Context, ops []*op) ([]*op, error) {
	if u.needed == nil || len(ops) == 0 {
		return ops, nil
	}
	cids := make([]cid.Cid, len(ops))
	for i, o := range ops {
		var err error
		if cids[i], err = keyToCID(o.cid); err != nil {
			return nil, err
		}
	}
	return u.postpone(ops, u.needed(ctx, cids), "unpin postponed until earlier pins are complete, because they may link to this content")
}

// unpinInNode unpins ops in the node. An orphan pin that the pinset does not know becomes a user
// pin instead, because it may be the only trace of a lost pinset.
func (u *unpinner) unpinInNode(ctx context.Context, ops []*op) error {
	if err := u.mayUnpin(ctx); err != nil {
		return err
	}
	var gone, left []cid.Cid
	for _, o := range ops {
		c, err := keyToCID(o.cid)
		if err != nil {
			return err
		}
		if o.rec.IsOrphan() && o.pin.Revision == 0 {
			left = append(left, c)
		} else {
			gone = append(gone, c)
		}
	}
	if len(left) > 0 && u.orphans != nil {
		if err := u.orphans.LeaveToUser(ctx, left); err != nil {
			return fmt.Errorf("convert orphan pins to user pins: %w", err)
		}
	}
	return u.node.Unpin(ctx, gone)
}
