package pintracker

import (
	"context"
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
	queuedAt int64         // time of the tracker's clock at which the record was queued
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

// hasNewOrigins reports whether the fetch is receiving nothing and pin has origins (addresses to
// fetch from) that the fetch lacks. A fetch uses only the origins that it started with.
func (o *op) hasNewOrigins(pin api.Pin) bool {
	if o.fetch == nil || o.fetch.blocks.Load() > 0 && o.fetch.idleFor(time.Now()) < parkAfter {
		return false
	}
	return slices.ContainsFunc(pin.Origins, func(origin multiaddr.Multiaddr) bool {
		return !slices.ContainsFunc(o.pin.Origins, origin.Equal)
	})
}

func (o *op) copyProgress(rec *record.Record) {
	if o.fetch != nil {
		o.fetch.copyProgress(rec)
	}
}

// begin starts an operation for a queue item: a pin if f is not nil, otherwise an unpin. It returns
// nil if the item is stale or the pinset now requires the opposite operation. r.mu must be held.
func (r *reconciler) begin(b *store.Batch, p store.Item, f *fetch, now int64) (*op, error) {
	rec, known, err := r.store.Get(p.Cid)
	if err != nil || !known || !p.Matches(rec) || r.ops[p.Cid] != nil {
		return nil, err
	}
	pin, wanted, err := r.desired(p.Cid)
	if err != nil {
		return nil, err
	}
	next, _ := r.policy.Converge(rec, true, pin, wanted, now)
	if wanted != (f != nil) {
		if wanted {
			r.toFetch.wake()
		} else {
			r.toUnpin.wake()
		}
		return nil, b.Put(p.Cid, &rec, &next)
	}
	next = record.Started(next, now)
	if err := b.Put(p.Cid, &rec, &next); err != nil {
		return nil, err
	}
	o := &op{cid: p.Cid, rec: next, queuedAt: rec.Since, pin: pin, fetch: f}
	if next.Form != rec.Form { // the old record may list a shallow copy that the new form drops
		o.queuedAt = now
	}
	r.ops[p.Cid] = o
	return o, nil
}

// basePinSize returns the size of c, the pin that a pin update starts from, and whether c is pinned
// recursively on this peer.
func (r *reconciler) basePinSize(c api.Cid) (was api.Amount, complete bool, err error) {
	rec, known, err := r.store.Get(c.KeyString())
	return api.Amount{Pins: 1, Blocks: rec.Blocks, Bytes: rec.Bytes},
		known && rec.Status == api.StatusPinned && rec.Mode == api.ModeRecursive && rec.Form == "" && rec.Blocks > 0, err
}

func (r *reconciler) lossCount() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.losses
}

// endFetch marks the fetch as ended, so that it can no longer be cancelled, and reports whether its
// result is still wanted.
func (r *reconciler) endFetch(o *op) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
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
func (r *reconciler) syncQueued(ops []*op) error {
	var tick int64
	for _, o := range ops {
		tick = max(tick, o.queuedAt)
	}
	return r.store.Sync(tick, r.latest)
}

// finish ends ops. It applies outcome to each record and reconciles the result with the current pinset.
func (r *reconciler) finish(ops []*op, outcome func(*op, record.Record, int64) record.Record) error {
	err := r.update(func(b *store.Batch) error {
		for _, o := range ops {
			delete(r.ops, o.cid)
			pin, wanted, err := r.desired(o.cid)
			if err != nil {
				return err
			}
			now := r.clock.tick()
			rec := outcome(o, o.rec, now)
			var next record.Record
			left := true
			if rec.Status == api.StatusUnpinned {
				next, left = r.policy.Converge(record.Record{}, false, pin, wanted, now)
			} else {
				next, _ = r.policy.Converge(rec, true, pin, wanted, now)
			}
			if left {
				err = b.Put(o.cid, &o.rec, &next)
			} else {
				err = b.Put(o.cid, &o.rec, nil)
			}
			if err != nil {
				return err
			}
			if o.rec = rec; rec.Code == api.CodeTooLarge && next.Status == api.StatusPinQueued && pin.MaxSize != o.pin.MaxSize {
				o.rec = next // it failed at a max-size that has since changed, so report it as queued, not failed
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	r.toFetch.wake()
	r.toUnpin.wake()
	return r.outcomes.report(ops)
}

// requeueInterrupted requeues the operations that a crash or the end of Run left in progress. They
// go to the back of their queues, so that a pin that crashes the process cannot starve the others.
func (r *reconciler) requeueInterrupted() error {
	r.mu.Lock()
	clear(r.ops)
	r.mu.Unlock()
	return r.updateAll(context.Background(), api.StatusPinning|api.StatusUnpinning, record.Aborted)
}
