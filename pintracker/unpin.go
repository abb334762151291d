package pintracker

import (
	"context"
	"time"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

const (
	// unpinRest is how many times as long as a batch took the unpinner rests after
	// it, while pins come in. Letting go costs the node more than pinning does.
	unpinRest = 7
	// unpinRestMost is the longest rest.
	unpinRestMost = 10 * time.Second
	// unpinLate is how long an unpin may wait because of rests. While one waited for
	// longer there are none, so that it never falls behind by more, and the disk does
	// not fill.
	unpinLate = 5 * time.Minute
)

// unpinner has the node let go of what the pinset no longer asks for, in batches.
// Nobody waits for that, so it leaves most of the time to pins that come in, as long
// as it keeps up.
type unpinner struct {
	ledger   *ledger
	node     Node
	strays   Strays
	released Released
	allowed  func(context.Context) error             // Deps.MayUnpin
	needed   func(context.Context, []cid.Cid) []bool // nil: none is
	absence  *absence
	wake     signal
}

func (u *unpinner) run(ctx context.Context) error {
	queue := store.NewQueue(record.Unpin)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		if u.absence.lasts(ctx) {
			backoff.Sleep(ctx, awayLook)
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
			if took := time.Since(begun); waited < unpinLate && u.ledger.newPinSince(begun) {
				backoff.Sleep(ctx, min(unpinRest*took, unpinRestMost))
			}
			continue
		}
		timer.Reset(wait)
		select {
		case <-u.wake:
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	return nil
}

// start takes up to a batch of what is due, and says how long the last of it waited:
// what is left waits no longer than that. Without any, wait is until more is due.
func (u *unpinner) start(queue *store.Queue) (ops []*op, waited, wait time.Duration, err error) {
	err = u.ledger.change(func(b *store.Batch) error {
		now := u.ledger.clock.tick()
		for len(ops) < batchSize {
			p, found, err := queue.Peek(u.ledger.store, now, nil)
			if err != nil {
				return err
			}
			if !found {
				break
			}
			queue.Pop()
			waited = p.Waited(now)
			o, err := u.ledger.begin(b, p, nil, now)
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
	ops, err := u.free(ctx, ops)
	if err == nil {
		ops, err = u.unneeded(ctx, ops)
	}
	if err != nil || len(ops) == 0 {
		return err
	}
	if err := u.ledger.sync(ops); err != nil {
		return err
	}
	failed := inParts(ctx, ops, func(ctx context.Context, from, to int) error { return u.letGo(ctx, ops[from:to]) })
	away := u.absence.explainsAny(ctx, failed)
	return u.ledger.settle(ops, func(o *op, rec record.Record, now int64) record.Record {
		switch err := failed[o]; {
		case err == nil:
			rec.Status = api.StatusUnpinned
			return rec
		case ctx.Err() != nil, away:
			return aborted(ctx, rec, now)
		default:
			return u.ledger.policy.Failed(rec, api.StatusUnpinError, err, now)
		}
	})
}

// free puts aside the pins that moved and that their new holders do not have yet,
// and returns the rest. So a copy is dropped only when enough others exist,
// whoever moved it and whatever failed on the way.
func (u *unpinner) free(ctx context.Context, ops []*op) ([]*op, error) {
	keep := make([]bool, len(ops))
	var asking errgroup.Group
	asking.SetLimit(askAtOnce)
	for i, o := range ops {
		// What the operation began with may be old by now.
		pin, here, err := u.ledger.wanted(o.cid)
		if err != nil {
			return nil, err
		}
		if pin.Revision != 0 && !here {
			asking.Go(func() error { keep[i] = !u.refused(ctx, o) && !u.released(ctx, pin); return nil })
		}
	}
	_ = asking.Wait() // the questions have no errors
	var free, held []*op
	for i, o := range ops {
		if keep[i] {
			held = append(held, o)
		} else {
			free = append(free, o)
		}
	}
	if len(held) == 0 {
		return free, nil
	}
	return free, u.ledger.settle(held, func(o *op, rec record.Record, now int64) record.Record { return record.Held(rec, o.pin, now) })
}

// refused says that there is nothing to keep of a pin that moved: there is a part of it, which was
// garbage before. Others may never have it. The node is asked, too, since it may have less of it
// pinned, from before.
func (u *unpinner) refused(ctx context.Context, o *op) bool {
	if !o.rec.Refused() {
		return false
	}
	id, err := castKey(o.cid)
	if err != nil {
		return false
	}
	kept, err := u.node.Kept(ctx, []cid.Cid{id})
	return err == nil && !kept[0]
}
