package sorted

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// Pinset is this peer's replica; see state.Pinset.
type Pinset interface {
	Select(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
	ByTime(ctx context.Context, filter api.PinFilter, oldestFirst bool) iter.Seq2[api.Pin, error]
	Charges(context.Context, api.PinFilter) iter.Seq2[api.SizedPin, error]
	ClaimsOn(cid.Cid) ([]api.Claim, error)
}

// Cluster reads pins and asks their holders. Its listings are in CID order.
type Cluster interface {
	AllocationIn(ctx context.Context, namespace string, c api.Cid) (api.Pin, error)
	Sizes(context.Context, api.PinFilter) iter.Seq2[api.SizedPin, error]
	StatusAll(context.Context, api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error]
}

// Lister sorts the pins of the caller's namespace.
type Lister struct {
	Pinset  Pinset
	Cluster Cluster

	searchLimit int // 0 means defaultSearchLimit
}

const (
	defaultLimit = 100
	// pageMemory is what a page takes from its namespace's share: index keys, a batch of sizes, and positions.
	pageMemory = 8 << 20
)

// List yields the page that a valid query selects. A page with fewer pins than the limit is the last,
// unless it ends with an incomplete item.
func (l Lister) List(ctx context.Context, q api.SortQuery) iter.Seq2[api.SortedPin, error] {
	return func(yield func(api.SortedPin, error) bool) {
		if err := l.list(ctx, q, func(pin api.SortedPin) bool { return yield(pin, nil) }); err != nil {
			yield(api.SortedPin{}, err)
		}
	}
}

func (l Lister) list(ctx context.Context, q api.SortQuery, emit func(api.SortedPin) bool) error {
	by, err := caller.Require(ctx)
	if err != nil {
		return err
	}
	after, err := parseCursor(q.Order, q.After)
	if err != nil {
		return err
	}
	var memory share.Peak
	defer memory.Release(ctx)
	if err := memory.Raise(ctx, pageMemory); err != nil {
		return err
	}
	q.Filter.Namespace, q.Filter.After, q.Filter.Limit = by.In(), api.Cid{}, 0
	q.Limit = cmp.Or(q.Limit, defaultLimit)
	for left := q.Limit; ; { // repeats only to replace pins that were removed meanwhile
		page, err := l.page(ctx, q, after)
		if err != nil {
			return err
		}
		for _, after = range page {
			out := api.SortedPin{Cursor: after.cursor(q.Order), Incomplete: after.skipped}
			if out.Incomplete {
				emit(out)
				return nil
			}
			if out.Pin, err = l.Cluster.AllocationIn(ctx, by.In(), after.cid); errors.Is(err, api.ErrNotFound) {
				continue
			} else if err != nil {
				return err
			}
			if q.Order.BySize() && after.key != unknownSize {
				out.Bytes = new(uint64(after.key))
			}
			if left--; !emit(out) || left == 0 {
				return nil
			}
		}
		if len(page) < q.Limit {
			return nil
		}
	}
}

// page returns the first q.Limit positions after a cursor. It keeps at most twice as many. If a search
// reaches its limit, the last position is the skipped one at which it stopped.
func (l Lister) page(ctx context.Context, q api.SortQuery, after position) (kept []position, _ error) {
	all, inOrder := l.candidates(ctx, q, after)
	order := func(a, b position) int { return compare(q.Order, a, b) }
	request, trimmed, skips := share.Of(ctx), false, cmp.Or(l.searchLimit, defaultSearchLimit)
	for p, err := range l.narrowed(ctx, q, all) {
		if err != nil {
			return nil, err
		}
		request.Yield()
		if !p.follows(q.Order, after) || trimmed && order(p, kept[q.Limit-1]) > 0 {
			continue
		}
		if p.skipped {
			if skips--; inOrder && skips == 0 {
				return append(kept, p), nil
			}
			continue
		}
		switch kept = append(kept, p); {
		case inOrder && len(kept) == q.Limit:
			return kept, nil
		case len(kept) == 2*q.Limit:
			slices.SortFunc(kept, order)
			kept, trimmed = kept[:q.Limit], true
		}
	}
	slices.SortFunc(kept, order)
	return kept[:min(len(kept), q.Limit)], nil
}

// candidates yields at least the matching pins after a cursor, in the order of q or else in CID order.
func (l Lister) candidates(ctx context.Context, q api.SortQuery, after position) (_ iter.Seq2[position, error], inOrder bool) {
	f := q.Filter
	switch {
	case q.Order.BySize() && (f.Namespace == api.DefaultNamespace || f.Namespace == api.AllNamespaces):
		return positions(l.Cluster.Sizes(ctx, f), sizePosition), false // only the holders know these sizes
	case q.Order.BySize():
		return positions(l.Pinset.Charges(ctx, f), sizePosition), false
	case q.Status != 0:
		return l.searched(q, l.Pinset.Select(ctx, f)), false
	}
	// Start at the cursor's time, which other pins may share.
	switch at := time.UnixMicro(after.key); {
	case after.key <= 0:
	case q.Order == api.OrderOldest && at.After(f.CreatedAfter):
		f.CreatedAfter = at.Add(-time.Microsecond)
	case q.Order == api.OrderNewest && (f.CreatedBefore.IsZero() || at.Before(f.CreatedBefore)):
		f.CreatedBefore = at.Add(time.Microsecond)
	}
	return l.searched(q, l.Pinset.ByTime(ctx, f, q.Order == api.OrderOldest)), true
}

func positions[T api.GlobalPinInfo | api.SizedPin](pins iter.Seq2[T, error], of func(T) position) iter.Seq2[position, error] {
	return func(yield func(position, error) bool) {
		pins(func(pin T, err error) bool { return yield(of(pin), err) })
	}
}

// among yields the positions of the CIDs that wanted has and does not skip. Both are in CID order.
func among(all, wanted iter.Seq2[position, error]) iter.Seq2[position, error] {
	return func(yield func(position, error) bool) {
		next, stop := iter.Pull2(wanted)
		defer stop()
		var other position
		for p, err := range all {
			for err == nil && other.cid.KeyString() < p.cid.KeyString() {
				var more bool
				if other, err, more = next(); !more {
					return
				}
			}
			if (err != nil || other.cid == p.cid && !other.skipped) && !yield(p, err) {
				return
			}
		}
	}
}
