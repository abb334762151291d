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

// ledger holds the records against the pinset. Every record is changed here, and
// at most one thing is under way for a CID.
type ledger struct {
	self     peer.ID
	source   Source
	store    *store.Store
	clock    clock
	outcomes *outcomes
	repairs  repairs

	// Who has something to do when records change.
	toFetch, toUnpin, toDiff signal
	toKeep                   signal            // on disk
	repeated                 func(key string)  // pinned again, and wants to be looked at
	mended                   func(key string)  // pinned, after something of it was lost
	fetched                  func(began int64) // pinned; the first of their fetches began at that tick

	mu     sync.Mutex // held while a record is read and written
	policy record.Policy
	ops    map[string]*op
	looked []api.Pin // up to chunk of them, kept for their memory
	newest time.Time // when the last new pin was seen
	losses uint64    // see lost
}

// chunk bounds how many CIDs are looked at under one hold of mu.
const chunk = 1024

// wanted reads what the pinset asks of this peer.
func (l *ledger) wanted(key string) (api.Pin, bool, error) {
	c, err := castKey(key)
	if err != nil {
		return api.Pin{}, false, err
	}
	pin, found, err := l.source.Get(c)
	if err != nil {
		return api.Pin{}, false, fmt.Errorf("read pinset: %w", err)
	}
	pin, wanted := l.asks(pin, found)
	return pin, wanted, nil
}

// asks says what a pin of the pinset asks of this peer.
func (l *ledger) asks(pin api.Pin, found bool) (api.Pin, bool) {
	if pin.Mode == "" {
		pin.Mode = api.ModeRecursive
	}
	return pin, found && pin.AllocatedTo(l.self)
}

func castKey(key string) (cid.Cid, error) {
	c, err := cid.Cast([]byte(key))
	if err != nil {
		return cid.Undef, fmt.Errorf("status record of no CID %x: %w", key, err)
	}
	return c, nil
}

// change runs do while nobody else changes a record, and writes its batch.
func (l *ledger) change(do func(b *store.Batch) error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.store.Batch()
	if err := do(b); err != nil {
		return err
	}
	if !b.Empty() {
		l.toKeep.wake()
	}
	return b.Commit()
}

// keep has records on disk soon after they were written. Where nothing is pinned for days nothing
// else does, and a crash would forget how often and why pins failed in that time.
func (l *ledger) keep(ctx context.Context) error {
	for {
		select {
		case <-l.toKeep:
		case <-ctx.Done():
			return nil
		}
		if !backoff.Sleep(ctx, keepWithin) {
			return nil
		}
		if err := l.store.Sync(l.latest(), l.latest); err != nil {
			return err
		}
	}
}

// latest returns the last tick, when all that was written until then is in the store.
func (l *ledger) latest() int64 {
	l.mu.Lock() // whoever has taken a tick holds it until all is written
	defer l.mu.Unlock()
	return l.clock.latest()
}

// look makes the records of some CIDs what they must be; it orders them. index
// is the pinset's, or 0. Everything is read in the order of the keys, with one
// iterator on either side: after a bulk write this is most of the work.
func (l *ledger) look(cids []cid.Cid, index uint64) error {
	slices.SortFunc(cids, func(a, b cid.Cid) int { return strings.Compare(a.KeyString(), b.KeyString()) })
	cids = slices.Compact(cids)
	err := l.change(func(b *store.Batch) error {
		if cap(l.looked) < len(cids) {
			l.looked = make([]api.Pin, chunk)
		}
		pins := l.looked[:len(cids)]
		defer clear(pins)
		if err := l.source.GetMany(cids, pins); err != nil {
			return fmt.Errorf("read pinset: %w", err)
		}
		b.Seen(index)
		if l.store.Present.Stale(l.store.Count(api.StatusUndefined)) {
			l.store.Present.Forget()
			l.toDiff.wake() // it reads all records
		}
		now := l.clock.tick()
		return l.store.Each(cids, func(i int, rec record.Record, known bool) error {
			pin, wanted := l.asks(pins[i], pins[i].Revision != 0)
			return l.converge(b, cids[i].KeyString(), pin, wanted, rec, known, now)
		})
	})
	if err != nil {
		return err
	}
	l.toFetch.wake()
	l.toUnpin.wake()
	return nil
}

// converge makes one record what it must be. With an operation under way it only
// calls off a fetch that is for nothing: the end of an operation looks again.
// Under mu.
func (l *ledger) converge(b *store.Batch, key string, pin api.Pin, wanted bool, rec record.Record, known bool, now int64) error {
	if o := l.ops[key]; o != nil {
		if !wanted || pin.Mode != o.pin.Mode || pin.MaxSize != o.pin.MaxSize || l.outranked(o, pin, now) || o.mayAskMore(pin) {
			o.callOff()
		}
		return nil
	}
	next, change := l.policy.Converge(rec, known, pin, wanted, now)
	if !change {
		return nil
	}
	if rec.Status == api.StatusPinned && next.Status == api.StatusPinned && rec.RepeatedBy(pin) {
		l.repeated(key) // is it still all here?
	}
	old := &rec
	if !known {
		old, l.newest = nil, time.Now()
	}
	return b.Put(key, old, &next)
}

// outranked says whether a fetch that has no worker yet would wait in another queue by now. Under mu.
func (l *ledger) outranked(o *op, pin api.Pin, now int64) bool {
	if o.fetch == nil || o.fetch.is(large) {
		return false
	}
	queued := record.Aborted(o.rec, now)
	next, _ := l.policy.Converge(queued, true, pin, true, now)
	return next.Class != queued.Class
}

// newPinSince says whether a pin came in after some time.
func (l *ledger) newPinSince(at time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.newest.After(at)
}

// same says that a record needs nothing to agree with a pin.
func (l *ledger) same(rec record.Record, pin api.Pin) bool {
	pin, _ = l.asks(pin, true)
	_, change := l.policy.Converge(rec, true, pin, true, l.clock.tick())
	return !change
}
