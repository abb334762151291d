package pintracker

import (
	"iter"
	"math"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packloss"
	"github.com/holdfast-ipfs/holdfast/internal/util/serverpath"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// Status returns this peer's status for a CID. It reflects the current pinset even if the tracker
// has not processed the change yet. It reports false if the CID is not allocated to this peer and
// no unpin is pending.
func (t *Tracker) Status(c cid.Cid) (api.PinInfoShort, bool, error) {
	infos, err := t.statuses([]cid.Cid{c})
	if err != nil || len(infos) == 0 {
		return api.PinInfoShort{}, false, err
	}
	return infos[0].PinInfoShort, true, nil
}

// statuses is Status for sorted CIDs. It omits those that have no status.
func (t *Tracker) statuses(cids []cid.Cid) ([]api.PinInfo, error) {
	return t.readStatuses(func() ([]store.Entry, error) { return t.previewConfirmed(cids) })
}

// readStatuses converts the records from read into statuses for users.
func (t *Tracker) readStatuses(read func() ([]store.Entry, error)) ([]api.PinInfo, error) {
	page, err := t.repoCheck.readVerified(read)
	if err != nil {
		return nil, err
	}
	infos, err := t.reconciler.pinInfos(page)
	if err != nil {
		return nil, err
	}
	t.fetcher.outage.annotate(infos)
	t.scrubber.Annotate(infos)
	t.fetcher.shallow.requestSizes(infos)
	t.recounter.request(infos)
	err = t.reconciler.syncCompleted(infos) // it needs the ticks
	t.reconciler.clock.statusesToWall(infos)
	return infos, err
}

// syncCompleted makes the claims that infos list as completed durable. They are reported as pinned, so
// their content must be kept after a crash too.
func (r *reconciler) syncCompleted(infos []api.PinInfo) error {
	var tick int64
	for i := range infos {
		if len(infos[i].CompletedFor) > 0 {
			tick = max(tick, infos[i].Timestamp.UnixNano())
		}
	}
	if tick == 0 {
		return nil
	}
	r.mu.Lock()
	tick = max(tick, r.completed)
	r.mu.Unlock()
	return r.store.Sync(tick, r.latest)
}

// StatusAll yields this peer's statuses that match query, ordered by CID bytes. Its cost is
// proportional to the result. It is not a snapshot: a status that changes during the iteration may
// appear in its old or new state.
func (t *Tracker) StatusAll(query api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return func(yield func(api.PinInfo, error) bool) {
		if packloss.IsProbe(query) && !t.repoCheck.confirmsAll() {
			yield(api.PinInfo{}, errLossUnknown)
			return
		}
		after := ""
		if query.After.Defined() {
			after = query.After.KeyString()
		}
		left := query.Limit
		if left <= 0 {
			left = math.MaxInt
		}
		confirmBy := time.Now().Add(confirmTime)
		next := func() ([]api.PinInfo, error) {
			return t.statusPage(query.Filter, &after, min(left, store.PageSize), confirmBy)
		}
		if len(query.Cids) > 0 {
			next = t.statusesByCID(query, after)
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

// statusPage returns the next statuses that match filter, and none only at the end.
func (t *Tracker) statusPage(filter api.TrackerStatus, after *string, limit int, confirmBy time.Time) ([]api.PinInfo, error) {
	return t.readStatuses(func() ([]store.Entry, error) {
		for {
			page, err := t.listConfirmed(filter, *after, limit, confirmBy)
			if err != nil || len(page) == 0 {
				return nil, err
			}
			*after = page[len(page)-1].Cid
			if page = slices.DeleteFunc(page, func(e store.Entry) bool { return !e.Rec.Status.Match(filter) }); len(page) > 0 {
				return page, nil
			}
		}
	})
}

// previewSize is the number of statuses that are read under one hold of the reconciler's lock.
const previewSize = 256

// statusesByCID returns a function that yields the statuses of query.Cids a page at a time, and nil at the
// end.
func (t *Tracker) statusesByCID(query api.StatusQuery, after string) func() ([]api.PinInfo, error) {
	cids := make([]cid.Cid, 0, len(query.Cids))
	for _, c := range query.Cids {
		if c.KeyString() > after {
			cids = append(cids, c.Cid)
		}
	}
	cids = sortUnique(cids)
	return func() ([]api.PinInfo, error) {
		for len(cids) > 0 {
			n := min(len(cids), previewSize)
			infos, err := t.statuses(cids[:n])
			if err != nil {
				return nil, err
			}
			cids = cids[n:]
			infos = slices.DeleteFunc(infos, func(info api.PinInfo) bool { return !info.Status.Match(query.Filter) })
			if len(infos) > 0 {
				return infos, nil
			}
		}
		return nil, nil
	}
}

// preview returns the records of sorted CIDs as reconciling would leave them. It writes only if that
// completes a claim. It omits the CIDs that have no record and are not allocated to this peer.
func (r *reconciler) preview(cids []cid.Cid) ([]store.Entry, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	lags := r.pinsetLags()
	pins, err := r.readPins(cids)
	defer clear(pins)
	if err != nil {
		return nil, err
	}
	entries, known := make([]store.Entry, len(cids)), make([]bool, len(cids))
	err = r.store.Each(cids, func(i int, rec record.Record, found bool) error {
		entries[i], known[i] = store.Entry{Cid: cids[i].KeyString(), Rec: rec}, found
		return nil
	})
	if err != nil {
		return nil, err
	}
	page, now := entries[:0], r.clock.tick()
	for i, e := range entries {
		pin, wanted := r.normalize(pins[i], pins[i].Revision != 0)
		if !known[i] && !wanted {
			continue
		}
		o := r.ops[e.Cid]
		if o != nil && o.fetched {
			r.toPin.wake()
		}
		if o == nil && !(known[i] && lags) {
			next, unread := r.policy.Converge(e.Rec, known[i], pin, wanted, now)
			if unread {
				r.toFollow.wake()
			}
			if !next.Claims.SameCompleted(e.Rec.Claims) {
				if next, err = r.convergeNow(e.Cid, pin, e.Rec, now); err != nil {
					return nil, err
				}
			}
			e.Rec = next
		}
		page = append(page, e)
	}
	return page, nil
}

// convergeNow reconciles the record of an allocated pin and returns it as stored. r.mu must be held.
func (r *reconciler) convergeNow(key string, pin api.Pin, rec record.Record, now int64) (record.Record, error) {
	b := r.store.Batch()
	if err := r.converge(b, key, pin, true, rec, true, now); err != nil {
		return rec, err
	}
	if err := b.Commit(); err != nil {
		return rec, err
	}
	rec, _, err := r.store.Get(key)
	return rec, err
}

// pinsetLags reports whether the pinset is behind the index that the tracker has seen, as after a
// crash. The desired state is unknown during that time.
func (r *reconciler) pinsetLags() bool { return r.source.Applied() < r.store.Index() }

// addProgress adds to rec the progress of a running fetch and the reason why it waits. r.mu must be held.
func (r *reconciler) addProgress(key string, rec *record.Record) {
	o := r.ops[key]
	if o == nil || rec.Status != api.StatusPinning {
		return
	}
	o.copyProgress(rec)
	if o.fetch != nil && rec.Reason == "" && rec.Blocks == 0 && o.fetch.idleFor(time.Now()) >= parkAfter {
		rec.Reason = api.ReasonNoProviders // provisional; the attempt continues
	}
	if o.fetch != nil && o.fetch.inStage(stageWaiting) {
		if rec.ErrText != "" {
			rec.ErrText += "; "
		}
		rec.ErrText += "waiting for other pins to be fetched (pins.concurrent)"
	}
}

// addFinding puts what the lookup of a parked fetch found before the error in rec. It follows the error of a pin that
// has failed for lack of providers. r.mu must be held.
func (r *reconciler) addFinding(key string, c cid.Cid, rec *record.Record) {
	if r.finding != nil && rec.Status == api.StatusPinError && rec.Reason == api.ReasonNoProviders {
		if finding := r.finding(c); finding != "" {
			rec.ErrText += "; " + finding
		}
	}
	o := r.ops[key]
	if r.finding == nil || o == nil || o.fetch == nil || rec.Status != api.StatusPinning || o.fetch.idleFor(time.Now()) < parkAfter {
		return
	}
	switch finding := r.finding(c); {
	case finding == "":
	case rec.ErrText == "":
		rec.ErrText = finding
	default:
		rec.ErrText = finding + "; the last attempt failed: " + rec.ErrText
	}
}

func (r *reconciler) pinInfos(page []store.Entry) ([]api.PinInfo, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make([]api.PinInfo, len(page))
	for i, e := range page {
		c, err := keyToCID(e.Cid)
		if err != nil {
			return nil, err
		}
		r.addProgress(e.Cid, &e.Rec)
		r.addFinding(e.Cid, c, &e.Rec)
		out[i] = e.Rec.Info(api.NewCid(c), r.self)
		out[i].Error = serverpath.Hide(out[i].Error) // statuses reach customers, also in events, webhooks and other errors
	}
	return out, nil
}
