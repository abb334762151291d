package pintracker

import (
	"context"
	"maps"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packloss"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// confirmTime is how long a list, or a page of statuses by CID, waits for the blocks of its pins to be looked up after a loss.
const confirmTime = 250 * time.Millisecond

var errUnconfirmed = api.Errorf(api.CodeNotFound, "the pin may have blocks on a disk or in a pack file that is missing or not checked yet").
	Because(api.ReasonIncomplete)

// previewConfirmed is reconciler.preview, but shows a pin as queued if it may have blocks in missing packs. Other
// peers drop their copies on the strength of these statuses (INV-PINNED, INV-DISK).
func (t *Tracker) previewConfirmed(cids []cid.Cid) ([]store.Entry, error) {
	loss := t.repoCheck.lossSearch.View()
	page, err := t.reconciler.preview(cids)
	if err != nil || loss.ConfirmsAll() {
		return page, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), confirmTime)
	defer cancel()
	for i, e := range page {
		root, err := keyToCID(e.Cid)
		if err != nil {
			return nil, err
		}
		if mode := heldMode(e.Rec); mode != "" && !loss.Confirms(ctx, root, mode) {
			page[i].Rec = record.Lost(e.Rec, errUnconfirmed, e.Rec.Since)
		}
	}
	if ctx.Err() != nil && t.repoCheck.lossSearch.View().ConfirmsAll() { // as when a small peer has checked its packs meanwhile
		return t.reconciler.preview(cids)
	}
	return page, nil
}

// listConfirmed is store.Page with the check of previewConfirmed, so the result may not match filter. After the
// deadline, pins stay pinned: a large peer would otherwise list nearly all its intact pins as queued.
func (t *Tracker) listConfirmed(filter api.TrackerStatus, after string, limit int, deadline time.Time) ([]store.Entry, error) {
	loss := t.repoCheck.lossSearch.View()
	page, err := t.reconciler.store.Page(filter, after, limit)
	if err != nil || loss.ConfirmsAll() {
		return page, err
	}
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	for i, e := range page {
		if e.Rec.Status != api.StatusPinned || loss.Passed(e.Cid) {
			continue
		}
		root, err := keyToCID(e.Cid)
		if err != nil {
			return nil, err
		}
		if ctx.Err() == nil && !loss.Confirms(ctx, root, heldMode(e.Rec)) && ctx.Err() == nil {
			page[i].Rec = record.Lost(e.Rec, errUnconfirmed, e.Rec.Since)
		}
	}
	return page, nil
}

var errLossUnknown = api.Errorf(api.CodeUnavailable,
	"this peer has not yet checked which of its pins lack blocks since it started or lost a disk; try again later")

// confirmsAll reports whether every pinned record can be relied on.
func (r *repoCheck) confirmsAll() bool {
	select {
	case <-r.verified:
		return r.lossSearch.View().ConfirmsAll()
	default:
		return false
	}
}

// lossConditions returns an alert while pins with lost blocks may be missing from the list of unfinished pins.
func (t *Tracker) lossConditions() []api.Condition {
	if !t.repoCheck.lossSearch.View().Open() {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertPinsLost, Subject: packloss.AlertSubject,
		Detail: "a disk or a pack file is missing, and the pins that need its blocks have not all been found yet",
		Remedy: "Wait; each is repaired as it is found. A disk that has stalled first gets time to return. See 'cluster-ctl disks ls'."})
}

// retryFoundCopies restarts the repairs whenever the node has found lost blocks on its own disks.
func (t *Tracker) retryFoundCopies(ctx context.Context) error {
	if t.repoCheck.losses == nil {
		return nil
	}
	for source := t.repoCheck.losses(); source != nil; t.Resume() {
		select {
		case <-source.CopiesFound():
		case <-ctx.Done():
			return nil
		}
		if err := t.reconciler.restartRepairs(ctx); err != nil {
			return err
		}
	}
	return nil
}

// restartRepairs requeues the running and failed fetches of pins that have lost blocks. A running one waits
// for other peers, and would not notice that its block is stored again.
func (r *reconciler) restartRepairs(ctx context.Context) (err error) {
	r.mu.Lock()
	for _, o := range r.ops {
		if o.rec.Loss != "" {
			o.cancelFetch()
		}
	}
	r.mu.Unlock()
	for after, left := "", true; left && err == nil && ctx.Err() == nil; {
		err = r.update(func(b *store.Batch) error {
			page, err := r.store.Page(api.StatusPinError, after, store.PageSize)
			for _, e := range page {
				if after = e.Cid; e.Rec.Loss != "" && err == nil {
					err = b.Put(e.Cid, &e.Rec, new(record.Due(e.Rec, r.clock.tick())))
				}
			}
			left = len(page) > 0
			return err
		})
	}
	return err
}

// lossRecords implements scrub.LossRecords.
type lossRecords struct{ pinnedRecords }

// Lookup returns what the record claims to be stored, whatever the pinset says.
func (p lossRecords) Lookup(key string) (pin api.Pin, since int64, ok bool, err error) {
	rec, known, err := p.store.Get(key)
	if err != nil || !known || heldMode(rec) == "" {
		return api.Pin{}, 0, false, err
	}
	root, err := keyToCID(key)
	return api.Pin{Cid: api.NewCid(root), PinOptions: api.PinOptions{Mode: heldMode(rec)}}, rec.Since, err == nil, err
}

// BeginSearch waits for the pins that the node may have pinned before the loss, but that are not recorded as
// pinned yet. The node fails a later Pin whose fetch preceded the loss.
func (p lossRecords) BeginSearch(ctx context.Context) error {
	p.mu.Lock()
	waiting := maps.Clone(p.ops)
	for {
		maps.DeleteFunc(waiting, func(key string, o *op) bool { return p.ops[key] != o || !o.fetched })
		if p.mu.Unlock(); len(waiting) == 0 || !backoff.Sleep(ctx, pinInterval) {
			return p.loseQueuedCopies(ctx)
		}
		p.mu.Lock()
	}
}

func (p lossRecords) Progress() (string, error) { return p.store.Meta(store.MetaLossSearch) }

func (p lossRecords) SetProgress(text string, durable bool) error {
	return p.store.SetMeta(store.MetaLossSearch, text, durable)
}
