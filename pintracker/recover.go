package pintracker

import (
	"iter"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// Recover makes a CID that failed due now, before others, as if it had not
// failed before. One that is pinned is looked at, block by block, and queued if
// something is missing; what takes longer than a moment is looked at beside. It
// is false when there was nothing to recover.
func (t *Tracker) Recover(c cid.Cid) (bool, error) {
	key := c.KeyString()
	if !t.ledger.behind() { // T3
		if err := t.ledger.look([]cid.Cid{c}, 0); err != nil {
			return false, err
		}
	}
	rec, _, err := t.ledger.store.Get(key)
	if err != nil {
		return false, err
	}
	if rec.Status == api.StatusPinned {
		if lost, err := t.scrubber.Ask(key, recoverFor); lost || err != nil {
			return lost, err
		}
		rec, _, err = t.ledger.store.Get(key)
		return rec.Loss != "", err // somebody else may have found it out just before
	}
	failed, err := t.ledger.retry(key)
	if failed {
		t.resume()
	}
	return failed, err
}

// RecoverAll makes everything that failed due now, and returns each as it
// stands then; all that is pinned is looked at soon. It recovers only as far as
// the caller reads on, and a little more.
func (t *Tracker) RecoverAll() iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		t.scrubber.All()
		for after := ""; ; {
			page, err := t.ledger.retryNext(after)
			if err != nil {
				yield(api.PinInfo{}, err)
				return
			}
			if len(page) == 0 {
				return
			}
			after = page[len(page)-1].Cid
			t.resume()
			infos, err := t.ledger.infos(page)
			if err != nil {
				yield(api.PinInfo{}, err)
				return
			}
			for _, info := range infos {
				if !yield(info, nil) {
					return
				}
			}
		}
	}
}

// GiveUp ends the attempts to pin what finds no space, until Recover asks for it or the pin
// changes, also after the next start. why takes the place of the error. It is false when the pin
// did not fail so, or was here as a whole and lacks some blocks: these are few.
func (t *Tracker) GiveUp(c cid.Cid, why string) (given bool, err error) {
	l, key := t.ledger, c.KeyString()
	err = l.change(func(b *store.Batch) error {
		rec, known, err := l.store.Get(key)
		if err != nil || !known || rec.Status != api.StatusPinError || rec.Code != api.CodeNoSpace || rec.Loss != "" || l.ops[key] != nil {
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

// retryLarge makes due what was too large for this peer and may not be now: its limit may be
// another since the last start. 0: there is none. That of the pin is the same.
func (l *ledger) retryLarge(limit uint64) error {
	for after := ""; ; {
		var page []store.Entry
		err := l.change(func(b *store.Batch) (err error) {
			if page, err = l.store.Page(api.StatusPinError, after, store.PageSize); err != nil {
				return err
			}
			for _, e := range page {
				if e.Rec.Code != api.CodeTooLarge {
					continue
				}
				pin, _, err := l.wanted(e.Cid)
				if err != nil {
					return err
				}
				if most := pin.Most(limit); most > 0 && e.Rec.Bytes >= most {
					continue
				}
				next := record.Due(e.Rec, l.clock.tick())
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

// resume has what is due begin at once, also after the disk was full.
func (t *Tracker) resume() {
	t.workers.pause(0)
	t.ledger.toFetch.wake()
	t.ledger.toUnpin.wake()
}

// retry makes a CID that failed due now, before others. It is false when it has
// not failed.
func (l *ledger) retry(key string) (failed bool, err error) {
	err = l.change(func(b *store.Batch) error {
		rec, known, err := l.store.Get(key)
		if err != nil || !known || !rec.Status.Match(api.StatusError) || l.ops[key] != nil {
			return err
		}
		failed = true
		next := record.Anew(rec, l.clock.tick())
		return b.Put(key, &rec, &next)
	})
	return failed && err == nil, err
}

// retryNext makes the next page of what failed due now, and returns it as it
// stands then.
func (l *ledger) retryNext(after string) (page []store.Entry, err error) {
	err = l.change(func(b *store.Batch) error {
		if page, err = l.store.Page(api.StatusError, after, store.PageSize); err != nil {
			return err
		}
		for i := range page {
			old := page[i].Rec
			page[i].Rec = record.Due(old, l.clock.tick())
			if err := b.Put(page[i].Cid, &old, &page[i].Rec); err != nil {
				return err
			}
		}
		return nil
	})
	return page, err
}
