package files

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
)

// latestFirst orders pins newest first, with the current root at the front. The current root can seem
// older if the leaders' clocks differ.
func latestFirst(root cid.Cid, pins []api.Pin) []api.Pin {
	trees := slices.Clone(pins)
	slices.Reverse(trees)
	at := slices.IndexFunc(trees, func(p api.Pin) bool { return p.Cid.Cid == root })
	present := trees[at]
	return slices.Insert(slices.Delete(trees, at, at+1), 0, present)
}

// retireOld has each of trees, which are ordered newest first, replaced by the next newer one. waiting
// reports that it must be called again.
func (k *Keeper) retireOld(ctx context.Context, trees []api.Pin) (waiting bool, err error) {
	kept, skipped, err := k.thin(ctx, trees)
	if err != nil {
		return true, err
	}
	next, primary := kept[0], ""
	for _, old := range kept[1:] {
		outcome, err := replace.Retire(ctx, k.cluster, replace.Request{Old: old, Next: next, Claim: &primary, Force: true})
		switch {
		case errors.Is(err, api.ErrConflict) || errors.Is(err, api.ErrNotFound):
			return true, nil // the leader may have removed it because a skipped root became complete
		case err != nil:
			return true, fmt.Errorf("replace an old MFS root: %w", err)
		case outcome != replace.Removed:
			next, waiting = old, waiting || outcome == replace.Postponed
		}
	}
	conflict, err := k.unpin(ctx, skipped)
	return waiting || conflict, err
}

// thin bounds the number of roots while MFS changes faster than they are replicated. It keeps the newest two, the
// oldest, which was once fully replicated, and those that have more copies than every newer one.
func (k *Keeper) thin(ctx context.Context, trees []api.Pin) (kept, skipped []api.Pin, _ error) {
	const newest = 2
	oldest, most := len(trees)-1, 0
	if oldest <= newest {
		return trees, nil, nil
	}
	for i, tree := range trees[:oldest] {
		status, err := k.cluster.Status(ctx, tree.Cid, false)
		if err != nil {
			return nil, nil, err
		}
		// This peer's own copy is lost together with its MFS.
		others := copies.In(status).Count(func(h copies.Holder) bool { return h.Complete() && h.Peer != k.cfg.Self.String() })
		if i < newest || others > most {
			kept, most = append(kept, tree), max(most, others)
		} else {
			skipped = append(skipped, tree)
		}
	}
	return append(kept, trees[oldest]), skipped, nil
}
