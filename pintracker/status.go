package pintracker

import (
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// Status returns how far this peer got with a CID. It considers the pinset as
// it is now, even where the tracker has not come to it yet. It is false when
// the pinset asks nothing of this peer and nothing is left to undo.
func (t *Tracker) Status(c cid.Cid) (api.PinInfoShort, bool, error) {
	info, found, err := t.status(c.KeyString())
	return info.PinInfoShort, found, err
}

func (t *Tracker) status(key string) (api.PinInfo, bool, error) {
	infos, err := t.show(func() ([]store.Entry, error) { return t.ledger.now(key) })
	if err != nil || len(infos) == 0 {
		return api.PinInfo{}, false, err
	}
	return infos[0], true, nil
}

// show reads records and turns them into what a user sees.
func (t *Tracker) show(read func() ([]store.Entry, error)) ([]api.PinInfo, error) {
	page, err := t.recognition.believe(read)
	if err != nil {
		return nil, err
	}
	infos, err := t.ledger.infos(page)
	t.fetcher.absence.tell(infos)
	return infos, err
}

// StatusAll returns the statuses of this peer that a query selects, in the
// order of the CIDs' bytes. It costs what it returns, and holds nothing
// between the pages it reads: one that changes meanwhile may be seen as it was
// or as it became.
func (t *Tracker) StatusAll(query api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		after := ""
		if query.After.Defined() {
			after = query.After.KeyString()
		}
		left := query.Limit
		if left <= 0 {
			left = int(^uint(0) >> 1)
		}
		next := func() ([]api.PinInfo, error) { return t.page(query.Filter, &after, min(left, store.PageSize)) }
		if len(query.Cids) > 0 {
			next = t.named(query, after)
		}
		for left > 0 {
			infos, err := next()
			if err != nil {
				yield(api.PinInfo{}, err)
				return
			}
			if len(infos) == 0 {
				return
			}
			for _, info := range infos[:min(left, len(infos))] {
				if !yield(info, nil) {
					return
				}
			}
			left -= min(left, len(infos))
		}
	}
}

// page reads one page and moves the cursor.
func (t *Tracker) page(filter api.TrackerStatus, after *string, limit int) ([]api.PinInfo, error) {
	return t.show(func() ([]store.Entry, error) {
		page, err := t.ledger.store.Page(filter, *after, limit)
		if len(page) > 0 {
			*after = page[len(page)-1].Cid
		}
		return page, err
	})
}

// named reads the statuses of the CIDs that a query names, one after the other.
func (t *Tracker) named(query api.StatusQuery, after string) func() ([]api.PinInfo, error) {
	keys := make([]string, 0, len(query.Cids))
	for _, c := range query.Cids {
		if key := c.KeyString(); key > after {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, strings.Compare)
	keys = slices.Compact(keys)
	return func() ([]api.PinInfo, error) {
		for len(keys) > 0 {
			info, found, err := t.status(keys[0])
			keys = keys[1:]
			if err != nil {
				return nil, err
			}
			if found && info.Status.Match(query.Filter) {
				return []api.PinInfo{info}, nil
			}
		}
		return nil, nil
	}
}

// now returns the record of a CID as it must become by what the pinset asks for
// now; nothing when there is none, and nothing is asked.
func (l *ledger) now(key string) ([]store.Entry, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	rec, known, err := l.store.Get(key)
	if err != nil {
		return nil, err
	}
	pin, wanted, err := l.wanted(key)
	if err != nil || !known && !wanted {
		return nil, err
	}
	if l.ops[key] == nil && !(known && l.behind()) {
		rec, _ = l.policy.Converge(rec, known, pin, wanted, l.clock.tick())
	}
	l.observe(key, &rec)
	return []store.Entry{{Cid: key, Rec: rec}}, nil
}

// behind says that the pinset is not as far as this tracker has seen it, as
// after a crash: what it asks for is not known then.
func (l *ledger) behind() bool { return l.source.Applied() < l.store.Index() }

// observe adds the progress of a fetch under way, and what it waits for. Under mu.
func (l *ledger) observe(key string, rec *record.Record) {
	o := l.ops[key]
	if o == nil || rec.Status != api.StatusPinning {
		return
	}
	o.observe(rec)
	if o.fetch != nil && rec.Reason == "" && rec.Blocks == 0 && o.fetch.silent(time.Now()) >= parkAfter {
		rec.Reason = api.ReasonNoProviders // so far; the attempt goes on
	}
	if o.fetch != nil && o.fetch.is(waiting) {
		rec.ErrText = strings.TrimPrefix(rec.ErrText+"; it waits until other pins are fetched (pins.concurrent)", "; ")
	}
}

// infos turns records into what a user sees.
func (l *ledger) infos(page []store.Entry) ([]api.PinInfo, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := make([]api.PinInfo, len(page))
	for i, e := range page {
		c, err := castKey(e.Cid)
		if err != nil {
			return nil, err
		}
		l.observe(e.Cid, &e.Rec)
		out[i] = e.Rec.Info(api.NewCid(c), l.self)
	}
	return out, nil
}
