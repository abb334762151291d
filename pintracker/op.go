package pintracker

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// op is a pin or unpin operation in progress. A CID has at most one.
type op struct {
	cid      string
	rec      record.Record // current record; only this operation may change it
	queuedAt int64         // tick at which the record was queued
	pin      api.Pin       // the pin as read when the operation began
	fetch    *fetch        // nil for an unpin

	// Guarded by reconciler.mu.
	fetched  bool // the fetch has ended and can no longer be cancelled
	obsolete bool // cancelled because the pin changed or was removed
}

// cancelFetch cancels an obsolete fetch. reconciler.mu must be held.
func (o *op) cancelFetch() {
	if o.fetch != nil && !o.fetched {
		o.obsolete = true
		o.fetch.cancel(errObsolete)
	}
}

// hasNewOrigins reports whether the fetch is receiving nothing and pin names origins that it does
// not know. A fetch uses only the origins that it started with.
func (o *op) hasNewOrigins(pin api.Pin) bool {
	if o.fetch == nil || o.fetch.blocks.Load() > 0 && o.fetch.idleFor(time.Now()) < parkAfter {
		return false
	}
	return slices.ContainsFunc(pin.Origins, func(origin multiaddr.Multiaddr) bool {
		return !slices.ContainsFunc(o.pin.Origins, origin.Equal)
	})
}

// copyProgress copies the progress of the fetch, if any, into rec.
func (o *op) copyProgress(rec *record.Record) {
	if o.fetch != nil {
		o.fetch.copyProgress(rec)
	}
}

// begin starts an operation for a queue item: a pin if f is not nil, otherwise an unpin. It returns
// nil if the item is stale or the pinset now requires the opposite operation. r.mu must be held.
func (l *reconciler) begin(b *store.Batch, p store.Item, f *fetch, now int64) (*op, error) {
	rec, known, err := l.store.Get(p.Cid)
	if err != nil || !known || !p.Matches(rec) || l.ops[p.Cid] != nil {
		return nil, err
	}
	pin, wanted, err := l.desired(p.Cid)
	if err != nil {
		return nil, err
	}
	next, _ := l.policy.Converge(rec, true, pin, wanted, now)
	if wanted != (f != nil) {
		if wanted {
			l.toFetch.wake()
		} else {
			l.toUnpin.wake()
		}
		return nil, b.Put(p.Cid, &rec, &next)
	}
	next = record.Started(next, now)
	if err := b.Put(p.Cid, &rec, &next); err != nil {
		return nil, err
	}
	o := &op{cid: p.Cid, rec: next, queuedAt: rec.Since, pin: pin, fetch: f}
	l.ops[p.Cid] = o
	return o, nil
}

// basePinSize returns the size of the base of an updated pin, and whether it is pinned recursively
// on this peer.
func (l *reconciler) basePinSize(c api.Cid) (was api.Amount, whole bool, err error) {
	rec, known, err := l.store.Get(c.KeyString())
	return api.Amount{Pins: 1, Blocks: rec.Blocks, Bytes: rec.Bytes},
		known && rec.Status == api.StatusPinned && rec.Mode == api.ModeRecursive && rec.Blocks > 0, err
}

// lossCount returns how many times a pin was found incomplete.
func (l *reconciler) lossCount() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.losses
}

// endFetch marks the fetch as ended, so that it can no longer be cancelled, and reports whether its
// result is still wanted.
func (l *reconciler) endFetch(o *op) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	o.fetched = true
	return !o.obsolete
}

// aborted returns the record of an operation that was cancelled, either individually or because
// ctx, the tracker's context, is done.
func aborted(ctx context.Context, rec record.Record, now int64) record.Record {
	if ctx.Err() != nil {
		return record.Interrupted(rec, now)
	}
	return record.Aborted(rec, now)
}

// syncQueued makes the queued records of ops durable.
func (l *reconciler) syncQueued(ops []*op) error {
	var tick int64
	for _, o := range ops {
		tick = max(tick, o.queuedAt)
	}
	return l.store.Sync(tick, l.latest)
}

// finish ends ops. It applies outcome to each record and reconciles the result with the current pinset.
func (l *reconciler) finish(ops []*op, outcome func(*op, record.Record, int64) record.Record) error {
	err := l.update(func(b *store.Batch) error {
		for _, o := range ops {
			delete(l.ops, o.cid)
			pin, wanted, err := l.desired(o.cid)
			if err != nil {
				return err
			}
			now := l.clock.tick()
			rec := outcome(o, o.rec, now)
			var next record.Record
			left := true
			if rec.Status == api.StatusUnpinned {
				next, left = l.policy.Converge(record.Record{}, false, pin, wanted, now)
			} else {
				next, _ = l.policy.Converge(rec, true, pin, wanted, now)
			}
			if left {
				err = b.Put(o.cid, &o.rec, &next)
			} else {
				err = b.Put(o.cid, &o.rec, nil)
			}
			if err != nil {
				return err
			}
			o.rec = rec
		}
		return nil
	})
	if err != nil {
		return err
	}
	l.toFetch.wake()
	l.toUnpin.wake()
	return l.outcomes.report(ops)
}

// requeueInterrupted requeues the operations that a crash or the end of Run left in progress. They
// go to the back of their queues, so that a pin that crashes the process cannot starve the others.
func (l *reconciler) requeueInterrupted() error {
	l.mu.Lock()
	clear(l.ops)
	l.mu.Unlock()
	for left := true; left; {
		err := l.update(func(b *store.Batch) error {
			page, err := l.store.Page(api.StatusPinning|api.StatusUnpinning, "", store.PageSize)
			for _, e := range page {
				next := record.Aborted(e.Rec, l.clock.tick())
				if err := b.Put(e.Cid, &e.Rec, &next); err != nil {
					return fmt.Errorf("requeue: %w", err)
				}
			}
			left = len(page) > 0
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
