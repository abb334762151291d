package pintracker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// reconciler keeps the status records in line with the pinset. All record changes go through it,
// and it allows at most one operation per CID at a time.
type reconciler struct {
	self     peer.ID
	source   Source
	store    *store.Store
	clock    clock
	outcomes *outcomes
	resumed  resumedPins
	repairs  recentRepairs
	finding  func(root cid.Cid) string // see trackerseam.Store; nil for an external node

	// These signals wake the goroutines that act on changed records.
	toFetch, toUnpin, toDiff signal
	toSync                   signal            // wakes syncLoop
	toFollow                 signal            // someone waits for a change that the follower has not read
	toPin                    signal            // someone waits for a pin that only the pinner delays
	onRepeated               func(key string)  // the pin was requested again and should be verified
	onRepaired               func(key string)  // an incomplete pin is complete again
	onPinned                 func(began int64) // a batch was pinned; began is the tick of its earliest fetch

	mu         sync.Mutex // held across each read-modify-write of a record
	policy     record.Policy
	ops        map[string]*op
	pinBuf     []api.Pin // reusable buffer of chunkSize pins
	lastNewPin time.Time // when the last new pin was seen
	losses     uint64    // number of times that a pinned CID was found incomplete
	completed  int64     // tick at which converge last changed the completed claims of a record
}

// chunkSize is the maximum number of CIDs reconciled under one hold of mu.
const chunkSize = 1024

// desired reads a pin from the pinset and reports whether it is allocated to this peer.
func (r *reconciler) desired(key string) (api.Pin, bool, error) {
	c, err := keyToCID(key)
	if err != nil {
		return api.Pin{}, false, err
	}
	pin, found, err := r.source.Get(c)
	if err != nil {
		return api.Pin{}, false, fmt.Errorf("read pinset: %w", err)
	}
	pin, wanted := r.normalize(pin, found)
	return pin, wanted, nil
}

// normalize fills in the default mode and reports whether the pin is allocated to this peer.
func (r *reconciler) normalize(pin api.Pin, found bool) (api.Pin, bool) {
	if pin.Mode == "" {
		pin.Mode = api.ModeRecursive
	}
	return pin, found && pin.AllocatedTo(r.self)
}

func keyToCID(key string) (cid.Cid, error) {
	c, err := cid.Cast([]byte(key))
	if err != nil {
		return cid.Undef, fmt.Errorf("corrupt status record: invalid CID %x: %w", key, err)
	}
	return c, nil
}

// update runs do with r.mu held and commits its batch.
func (r *reconciler) update(do func(b *store.Batch) error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := r.store.Batch()
	if err := do(b); err != nil {
		return err
	}
	if !b.Empty() {
		r.toSync.wake()
	}
	return b.Commit()
}

// syncLoop syncs the store shortly after each write. Otherwise only pinning and unpinning would
// sync it, and a crash could lose days of attempt counts and errors.
func (r *reconciler) syncLoop(ctx context.Context) error {
	for {
		select {
		case <-r.toSync:
		case <-ctx.Done():
			return nil
		}
		if !backoff.Sleep(ctx, syncDelay) {
			return nil
		}
		if err := r.store.Sync(r.latest(), r.latest); err != nil {
			return err
		}
	}
}

// latest returns the last time issued by the tracker's clock. Every record written up to that time
// has been committed to the store.
func (r *reconciler) latest() int64 {
	r.mu.Lock() // a writer holds mu from taking its tick until it commits
	defer r.mu.Unlock()
	return r.clock.latest()
}

// reconcile brings the records of cids in line with the pinset. It sorts cids in place. index is
// the pinset index that they cover, or 0. Pins and records are read in key order with one iterator
// each, because these reads dominate after a bulk write.
func (r *reconciler) reconcile(cids []cid.Cid, index uint64) error {
	cids = sortUnique(cids)
	err := r.update(func(b *store.Batch) error {
		pins, err := r.readPins(cids)
		defer clear(pins)
		if err != nil {
			return err
		}
		b.SetIndex(index)
		if r.store.Present.Stale(r.store.Count(api.StatusUndefined)) {
			r.store.Present.Forget()
			r.toDiff.wake() // a full diff reads all records and so rebuilds the Bloom filter
		}
		now := r.clock.tick()
		return r.store.Each(cids, func(i int, rec record.Record, known bool) error {
			pin, wanted := r.normalize(pins[i], pins[i].Revision != 0)
			return r.converge(b, cids[i].KeyString(), pin, wanted, rec, known, now)
		})
	})
	if err != nil {
		return err
	}
	r.toFetch.wake()
	r.toUnpin.wake()
	return nil
}

// sortUnique sorts cids in place, in the order of the stores, and removes duplicates.
func sortUnique(cids []cid.Cid) []cid.Cid {
	slices.SortFunc(cids, func(a, b cid.Cid) int { return strings.Compare(a.KeyString(), b.KeyString()) })
	return slices.Compact(cids)
}

// readPins reads up to chunkSize sorted CIDs from the pinset into pinBuf, which the caller clears after
// use. An absent pin has revision 0. r.mu must be held.
func (r *reconciler) readPins(cids []cid.Cid) ([]api.Pin, error) {
	if r.pinBuf == nil {
		r.pinBuf = make([]api.Pin, chunkSize)
	}
	pins := r.pinBuf[:len(cids)]
	if err := r.source.GetMany(cids, pins); err != nil {
		return pins, fmt.Errorf("read pinset: %w", err)
	}
	return pins, nil
}

// converge brings one record in line with its pin. If an operation is in progress, it only cancels
// an obsolete fetch; finish reconciles the record afterwards. r.mu must be held.
func (r *reconciler) converge(b *store.Batch, key string, pin api.Pin, wanted bool, rec record.Record, known bool, now int64) error {
	if o := r.ops[key]; o != nil {
		if !wanted || pin.Mode != o.pin.Mode || limitChanged(o.pin, pin) || r.classChanged(o, pin, now) || o.hasNewOrigins(pin) ||
			pin.Form() != o.pin.Form() || r.needsShallowCopy(o, pin, now) {
			o.cancelFetch()
		}
		return nil
	}
	next, change := r.policy.Converge(rec, known, pin, wanted, now)
	if !change {
		return nil
	}
	if rec.Status == api.StatusPinned && next.Status == api.StatusPinned && rec.RepeatedBy(pin) {
		r.onRepeated(key) // verify that it is still complete
	}
	if !next.Claims.SameCompleted(rec.Claims) {
		r.completed = now
	}
	old := &rec
	if !known {
		old, r.lastNewPin = nil, time.Now()
	}
	return b.Put(key, old, &next)
}

// limitChanged reports whether a fetch must restart because the pin's max-size changed. The
// exception is a pin with namespace claims, whose limit the leader lifts when its first copy is
// complete: a restart would send the other copies to the back of the queue. If such a fetch does
// reach its old limit, finish requeues it.
func limitChanged(old, pin api.Pin) bool {
	lifted := pin.Claimed && pin.MaxSize == 0
	return pin.MaxSize != old.MaxSize && !lifted
}

// classChanged reports whether a fetch that has no worker yet now belongs in another queue, because
// the pin's priority changed. r.mu must be held.
func (r *reconciler) classChanged(o *op, pin api.Pin, now int64) bool {
	if o.fetch == nil || o.fetch.inStage(stageWorking) || o.fetch.inStage(stageBuilding) {
		return false
	}
	queued := record.Aborted(o.rec, now)
	next, _ := r.policy.Converge(queued, true, pin, true, now)
	return next.Class != queued.Class
}

// needsShallowCopy reports whether a claim has arrived that must not wait for the end of a deeper fetch.
// r.mu must be held.
func (r *reconciler) needsShallowCopy(o *op, pin api.Pin, now int64) bool {
	if !pin.Claimed {
		return false
	}
	next, _ := r.policy.Converge(o.rec, true, pin, true, now)
	return next.Claims.LacksSince(o.rec.Claims)
}

func (r *reconciler) newPinSince(at time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lastNewPin.After(at)
}

// inSync reports whether rec already matches pin.
func (r *reconciler) inSync(rec record.Record, pin api.Pin) bool {
	pin, _ = r.normalize(pin, true)
	_, change := r.policy.Converge(rec, true, pin, true, r.clock.tick())
	return !change
}

// signal wakes a goroutine. Wake-ups never block, and pending ones coalesce.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) wake() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// await returns after a wake-up, after limit, or when ctx is done.
func (s signal) await(ctx context.Context, limit time.Duration) {
	select {
	case <-s:
	case <-time.After(limit):
	case <-ctx.Done():
	}
}

// updateAll applies change to all records with the given status, a page at a time. change must
// change the status.
func (r *reconciler) updateAll(ctx context.Context, status api.TrackerStatus, change func(record.Record, int64) record.Record) error {
	for left := true; left && ctx.Err() == nil; {
		err := r.update(func(b *store.Batch) error {
			page, err := r.store.Page(status, "", store.PageSize)
			for _, e := range page {
				next := change(e.Rec, r.clock.tick())
				if err := b.Put(e.Cid, &e.Rec, &next); err != nil {
					return err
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
