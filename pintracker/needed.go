package pintracker

import (
	"context"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// postponeNeeded postpones the unpins that Deps.Needed objects to, and returns the rest. Their
// records stay queued, so the node keeps its pins across a restart, too (INV-LINKED).
func (u *unpinner) postponeNeeded(ctx context.Context, ops []*op) ([]*op, error) {
	if u.needed == nil || len(ops) == 0 {
		return ops, nil
	}
	cids := make([]cid.Cid, len(ops))
	for i, o := range ops {
		var err error
		if cids[i], err = keyToCID(o.cid); err != nil {
			return nil, err
		}
	}
	var free, held []*op
	for i, needed := range u.needed(ctx, cids) {
		if needed {
			held = append(held, ops[i])
		} else {
			free = append(free, ops[i])
		}
	}
	if len(held) == 0 {
		return free, nil
	}
	return free, u.reconciler.finish(held, func(o *op, rec record.Record, now int64) record.Record {
		rec = record.Postponed(rec, o.pin, now)
		rec.ErrText = "unpin postponed until earlier pins are complete, because they may link to this content"
		return rec
	})
}
