package pintracker

import (
	"context"
	"log/slog"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/scrub"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// pinnedRecords gives the scrubber access to the records with status pinned, and to the shallow copies
// of failed pins. An attempt to pin verifies those itself.
type pinnedRecords struct {
	*reconciler
	logger *slog.Logger
}

var _ scrub.Records = pinnedRecords{}

// heldMode returns the mode to verify for a record, or "" if there is nothing to verify.
func heldMode(rec record.Record) api.PinMode {
	if rec.InShards() && (rec.Status == api.StatusPinned || rec.Status == api.StatusPinError && rec.Claims.Deepest() != "") {
		return api.ModeDirect
	}
	switch rec.Status {
	case api.StatusPinned:
		return rec.Mode
	case api.StatusPinError:
		return rec.Claims.Deepest()
	}
	return ""
}

// Pinned returns the page of pinned records that follows the key after.
func (p pinnedRecords) Pinned(after string) (out []scrub.Pinned, err error) {
	for len(out) == 0 {
		page, err := p.store.Page(api.StatusPinned|api.StatusPinError, after, store.PageSize)
		if err != nil || len(page) == 0 {
			return nil, err
		}
		for _, e := range page {
			if after = e.Cid; heldMode(e.Rec) != "" {
				out = append(out, scrub.Pinned{Key: e.Cid, Since: e.Rec.Since})
			}
		}
	}
	return out, nil
}

// Lookup returns the pin of a pinned record. It reports false if the record no longer matches the
// pinset and is about to change. While the pinset lags, records do not change, so the pin is built
// from the record alone.
func (p pinnedRecords) Lookup(key string) (pin api.Pin, since int64, ok bool, err error) {
	rec, known, err := p.store.Get(key)
	if err != nil || !known || heldMode(rec) == "" {
		return api.Pin{}, 0, false, err
	}
	if p.pinsetLags() || rec.Status != api.StatusPinned {
		root, err := keyToCID(key)
		return api.Pin{Cid: api.NewCid(root), PinOptions: api.PinOptions{Mode: heldMode(rec)}}, rec.Since, err == nil, err
	}
	pin, wanted, err := p.desired(key)
	return pin.Stored(), rec.Since, err == nil && wanted && pin.Mode == rec.Mode && pin.Form() == rec.Form, err
}

// MarkLost queues a pin with missing blocks to be fetched again, and reports whether it did. It
// does nothing if the record has changed since Lookup returned since.
func (p pinnedRecords) MarkLost(key string, since int64, why error) (lost bool, err error) {
	err = p.update(func(b *store.Batch) error {
		rec, known, err := p.store.Get(key)
		if err != nil || !known || heldMode(rec) == "" || rec.Since != since || p.ops[key] != nil {
			return err
		}
		lost = true
		p.losses++
		next := record.Lost(rec, why, p.clock.tick())
		return b.Put(key, &rec, &next)
	})
	if err != nil || !lost {
		return false, err
	}
	p.toFetch.wake()
	if at, err := keyToCID(key); err == nil {
		p.logger.Error("pin is incomplete; fetching it again", "cid", at, "why", why)
	}
	return true, nil
}

// Sync makes all records durable.
func (p pinnedRecords) Sync() error { return p.store.Sync(p.latest(), p.latest) }

// markAllLost requeues every pinned record, and every failed one because the new repository may
// have its blocks. It stops early if ctx is cancelled.
func (p pinnedRecords) markAllLost(ctx context.Context, why error) error {
	if err := p.loseQueuedCopies(ctx); err != nil {
		return err
	}
	err := p.updateAll(ctx, api.StatusPinned, func(rec record.Record, now int64) record.Record {
		p.losses++
		next := record.Lost(rec, why, now)
		next.Blocks, next.Bytes, next.LastBlock = 0, 0, 0 // no block is known to be stored
		return next
	})
	if err != nil {
		return err
	}
	return p.updateAll(ctx, api.StatusPinError, func(rec record.Record, now int64) record.Record {
		next := record.Due(record.InOtherRepo(rec), now)
		next.Attempts = 0
		return next
	})
}

// loseQueuedCopies applies record.InOtherRepo to all queued pins.
func (p pinnedRecords) loseQueuedCopies(ctx context.Context) (err error) {
	for after, left := "", true; left && err == nil && ctx.Err() == nil; {
		err = p.update(func(b *store.Batch) error {
			page, err := p.store.Page(api.StatusPinQueued, after, store.PageSize)
			for _, e := range page {
				next := record.InOtherRepo(e.Rec)
				if after = e.Cid; next != e.Rec && err == nil {
					err = b.Put(e.Cid, &e.Rec, &next)
				}
			}
			left = len(page) > 0
			return err
		})
	}
	return err
}

// Size returns the pins, blocks and bytes of all pinned records. It includes pins under repair,
// because a scrub may already have read them.
func (p pinnedRecords) Size() api.Amount { return p.store.Tally().Needed() }

// Progress returns the saved position of the full scrub, the periodic check of all pinned blocks.
func (p pinnedRecords) Progress() (string, error) { return p.store.Meta(store.MetaScrub) }

// SetProgress saves the progress of the full scrub.
func (p pinnedRecords) SetProgress(text string, durable bool) error {
	return p.store.SetMeta(store.MetaScrub, text, durable)
}

// Tick returns the tracker's strictly increasing time in Unix nanoseconds.
func (p pinnedRecords) Tick() int64 { return p.clock.tick() }
