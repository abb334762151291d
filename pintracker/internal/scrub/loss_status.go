package scrub

import (
	"cmp"
	"context"
	"errors"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packloss"
)

// maxUrgent is how many pins can wait to be searched ahead of the others.
const maxUrgent = 1024

// intact says that a pin had all its blocks, to the depth of mode, in an epoch.
type intact struct {
	epoch uint64
	mode  api.PinMode
}

// ConfirmsAll reports whether every pinned record can be relied on.
func (v LossView) ConfirmsAll() bool { return !v.Open() && v.unchecked == 0 }

// Passed reports whether Confirms holds for a pin without a lookup of its blocks.
func (v LossView) Passed(key string) bool {
	return v.ConfirmsAll() || v.unchecked == 0 && v.at.epoch == v.Epoch && v.at.passed(key)
}

// Confirms reports whether a pinned record, which was read after the view was taken, can be relied on. If the search
// has not passed the pin, or some packs are unchecked, its blocks are looked up now. When ctx ends,
// the answer is no and the pin is searched next.
func (v LossView) Confirms(ctx context.Context, root cid.Cid, mode api.PinMode) bool {
	if v.Passed(root.KeyString()) {
		return true
	}
	complete, err := v.complete(ctx, root, mode, nil)
	if err != nil || !complete && v.ID != "" {
		select {
		case v.urgent <- root.KeyString():
		default:
		}
	}
	return complete
}

// complete is packloss.Source.Complete with a cache.
func (v LossView) complete(ctx context.Context, root cid.Cid, mode api.PinMode, pace packloss.Pace) (bool, error) {
	key, want := root.KeyString(), intact{cmp.Or(v.Epoch, v.unchecked), mode}
	if known, _ := v.intact.Get(key); known == want {
		return true, nil
	}
	complete, err := v.source.Complete(ctx, root, mode, pace)
	if complete && !v.inOrder {
		v.intact.Add(key, want)
	}
	return complete, err
}

// runUrgent searches the pins that Confirms has queued.
func (l *LossSearch) runUrgent(ctx context.Context) error {
	for {
		select {
		case key := <-l.urgent:
			if view := l.View(); !view.ConfirmsAll() {
				if err := view.searchPin(ctx, key, view.newPace()); err != nil && !errors.Is(err, errInterrupted) {
					return err
				}
			}
		case <-ctx.Done():
			return nil
		}
	}
}
