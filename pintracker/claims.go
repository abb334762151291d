package pintracker

import (
	"context"
	"log/slog"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/scrub"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// claims are the records that say pinned, for those who look whether it is true.
type claims struct {
	*ledger
	logger *slog.Logger
}

var _ scrub.Ledger = claims{}

// Pinned returns the next page of them.
func (c claims) Pinned(after string) ([]scrub.Pinned, error) {
	page, err := c.store.Page(api.StatusPinned, after, store.PageSize)
	out := make([]scrub.Pinned, len(page))
	for i, e := range page {
		out[i] = scrub.Pinned{Key: e.Cid, Since: e.Rec.Since}
	}
	return out, err
}

// Claim returns one of them, unless its record is about to change: what it shall
// be is looked at elsewhere. While the pinset is behind no record changes, and each
// stands for itself.
func (c claims) Claim(key string) (pin api.Pin, since int64, is bool, err error) {
	rec, known, err := c.store.Get(key)
	if err != nil || !known || rec.Status != api.StatusPinned {
		return api.Pin{}, 0, false, err
	}
	if c.behind() {
		root, err := castKey(key)
		return api.Pin{Cid: api.NewCid(root), PinOptions: api.PinOptions{Mode: rec.Mode}}, rec.Since, err == nil, err
	}
	pin, wanted, err := c.wanted(key)
	return pin, rec.Since, err == nil && wanted && pin.Mode == rec.Mode, err
}

// Lose queues what a record calls pinned and is not, unless it has moved on since
// it was read.
func (c claims) Lose(key string, since int64, why error) (lost bool, err error) {
	err = c.change(func(b *store.Batch) error {
		rec, known, err := c.store.Get(key)
		if err != nil || !known || rec.Status != api.StatusPinned || rec.Since != since || c.ops[key] != nil {
			return err
		}
		lost = true
		c.losses++
		next := record.Lost(rec, why, c.clock.tick())
		return b.Put(key, &rec, &next)
	})
	if err != nil || !lost {
		return false, err
	}
	c.toFetch.wake()
	if at, err := castKey(key); err == nil {
		c.logger.Error("a pin is not whole any more; it is fetched again", "cid", at, "why", why)
	}
	return true, nil
}

// Keep makes all records durable.
func (c claims) Keep() error { return c.store.Sync(c.latest(), c.latest) }

// loseAll queues all of them, unless ctx ends, and what had failed: that may be here.
func (c claims) loseAll(ctx context.Context, why error) error {
	err := c.each(ctx, api.StatusPinned, func(rec record.Record, now int64) record.Record {
		c.losses++
		next := record.Lost(rec, why, now)
		next.Blocks, next.Bytes, next.LastBlock = 0, 0, 0 // nothing is here
		return next
	})
	if err != nil {
		return err
	}
	return c.each(ctx, api.StatusPinError, func(rec record.Record, now int64) record.Record {
		next := record.Due(rec, now)
		next.Attempts = 0
		return next
	})
}

// each changes all records of a status to another one, a page at a time.
func (c claims) each(ctx context.Context, status api.TrackerStatus, become func(rec record.Record, now int64) record.Record) error {
	for left := true; left && ctx.Err() == nil; {
		err := c.change(func(b *store.Batch) error {
			page, err := c.store.Page(status, "", store.PageSize)
			for _, e := range page {
				next := become(e.Rec, c.clock.tick())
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

// Held is how much all of them are, with those that are being mended: a scrub may have read these.
func (c claims) Held() api.Amount { return c.store.Tally().Needed() }

// Progress is how far the slow scrub has got.
func (c claims) Progress() (string, error) { return c.store.Text(store.Scrub) }

// SetProgress keeps it.
func (c claims) SetProgress(text string, durable bool) error {
	return c.store.SetText(store.Scrub, text, durable)
}

// Tick is the tracker's time.
func (c claims) Tick() int64 { return c.clock.tick() }
