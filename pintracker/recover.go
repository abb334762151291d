package pintracker

import (
	"iter"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// Recover retries a failed CID at once, ahead of other pins and with its attempt count reset. For a
// pinned CID it verifies the blocks and requeues the pin if any is missing; a check that takes more
// than two seconds continues in the background, while the status has Checking. It reports whether
// there was anything to recover.
func (t *Tracker) Recover(c cid.Cid) (bool, error) {
	key := c.KeyString()
	if !t.reconciler.pinsetLags() { // while the pinset lags, records must not change (rule T3 in DESIGN.md)
		if err := t.reconciler.reconcile([]cid.Cid{c}, 0); err != nil {
			return false, err
		}
	}
	rec, _, err := t.reconciler.store.Get(key)
	if err != nil {
		return false, err
	}
	if rec.Status == api.StatusPinned {
		if lost, err := t.scrubber.Verify(key, recoverTimeout); lost || err != nil {
			return lost, err
		}
		rec, _, err = t.reconciler.store.Get(key)
		return rec.Loss != "", err // another check may have just found the loss
	}
	failed, err := t.reconciler.retry(key)
	if failed {
		t.Resume()
	}
	return failed, err
}

// RecoverAll makes every failed pin and unpin due now, yields their new statuses, and schedules a
// scrub of all pins. It works page by page, so it stops soon after the caller stops iterating.
func (t *Tracker) RecoverAll() iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		t.scrubber.RequestFull()
		for after := ""; ; {
			page, err := t.reconciler.retryPage(after)
			if err != nil {
				yield(api.PinInfo{}, err)
				return
			}
			if len(page) == 0 {
				return
			}
			after = page[len(page)-1].Cid
			t.Resume()
			infos, err := t.reconciler.pinInfos(page)
			if err != nil {
				yield(api.PinInfo{}, err)
				return
			}
			t.reconciler.clock.statusesToWall(infos)
			for _, info := range infos {
				if !yield(info, nil) {
					return
				}
			}
		}
	}
}

// GiveUp stops retrying a pin that failed for lack of space, also across restarts, until Recover is
// called or the pin changes. why replaces the error text. GiveUp reports false if the pin did not
// fail for lack of space, or if it was once complete here and so needs only a few blocks.
func (t *Tracker) GiveUp(c cid.Cid, why string) (given bool, err error) {
	r, key := t.reconciler, c.KeyString()
	err = r.update(func(b *store.Batch) error {
		rec, known, err := r.store.Get(key)
		if err != nil || !known || rec.Status != api.StatusPinError || rec.Code != api.CodeNoSpace || rec.Loss != "" || r.ops[key] != nil {
			return err
		}
		given = true
		next := record.GivenUp(rec, why)
		if next == rec {
			return nil
		}
		return b.Put(key, &rec, &next)
	})
	return given && err == nil, err
}

// retryTooLarge requeues the pins that were rejected as too large but may fit now, because this
// peer's limit may have changed since the last start. A limit of 0 means none. A pin's own max-size
// still applies.
func (r *reconciler) retryTooLarge(limit uint64) error {
	for after := ""; ; {
		var page []store.Entry
		err := r.update(func(b *store.Batch) (err error) {
			if page, err = r.store.Page(api.StatusPinError, after, store.PageSize); err != nil {
				return err
			}
			for _, e := range page {
				if e.Rec.Code != api.CodeTooLarge && !e.Rec.ExceedsCapacity() {
					continue
				}
				pin, _, err := r.desired(e.Cid)
				if err != nil {
					return err
				}
				if limit := pin.Most(limit); limit > 0 && e.Rec.Bytes >= limit {
					continue
				}
				next := record.Due(e.Rec, r.clock.tick())
				if err := b.Put(e.Cid, &e.Rec, &next); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil || len(page) == 0 {
			return err
		}
		after = page[len(page)-1].Cid
	}
}

// Resume starts due work at once, ending any pause after a full disk. Failed pins keep their backoff.
func (t *Tracker) Resume() {
	t.workers.pause(0)
	t.reconciler.toFetch.wake()
	t.reconciler.toUnpin.wake()
}

// retry makes a failed CID due now, ahead of other pins. It reports false if the CID has not failed.
func (r *reconciler) retry(key string) (failed bool, err error) {
	err = r.update(func(b *store.Batch) error {
		rec, known, err := r.store.Get(key)
		if err != nil || !known || !rec.Status.Match(api.StatusError) || r.ops[key] != nil {
			return err
		}
		failed = true
		next := record.Recovered(rec, r.clock.tick())
		return b.Put(key, &rec, &next)
	})
	return failed && err == nil, err
}

// retryPage makes the page of failed records that follows after due now, and returns the updated records.
func (r *reconciler) retryPage(after string) (page []store.Entry, err error) {
	err = r.update(func(b *store.Batch) error {
		if page, err = r.store.Page(api.StatusError, after, store.PageSize); err != nil {
			return err
		}
		for i := range page {
			old := page[i].Rec
			page[i].Rec = record.Due(old, r.clock.tick())
			if err := b.Put(page[i].Cid, &old, &page[i].Rec); err != nil {
				return err
			}
		}
		return nil
	})
	return page, err
}
