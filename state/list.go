package state

import (
	"context"
	"errors"
	"iter"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/internal/listing"
)

// maxSortKeys is the number of index keys that a listing may sort in memory, about 6 MB.
const maxSortKeys = 1 << 16

// Pins lists the pins that match filter, ordered by binary CID, from a snapshot taken when the
// iteration starts. To continue a listing, set filter.After to its last CID. An error ends the
// iteration. Memory use is bounded.
//
// The cost depends on the filter:
//
//   - No condition, or Name, Meta and Peer: proportional to the result, times the number of
//     conditions if few pins meet them all.
//   - NamePrefix, CreatedAfter and CreatedBefore: up to 65,536 matches are read from an index and
//     sorted, so each page costs as much as the full result.
//   - Larger ranges, and Types: a scan that also reads the pins between the matches.
//
// If filter.Namespace is set, the result is that namespace's views, and the conditions apply to them. A
// namespace reads only its own claims, except that the default one skips over the pins of the others.
func (r *reader) Pins(filter api.PinFilter) iter.Seq2[api.Pin, error] {
	return r.Select(context.Background(), filter)
}

// Select is like Pins but stops when ctx is done, even during a long scan without matches.
func (r *reader) Select(ctx context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error] {
	return list(ctx, r, filter, (*listing.Selection).Pins)
}

// list returns an iterator over the items that read finds for filter, ending after filter.Limit items.
func list[T api.Pin | api.SizedPin | api.Claim](ctx context.Context, r *reader, filter api.PinFilter,
	read func(*listing.Selection, func(T) (bool, error)) error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		left, more := filter.Limit, true
		err := r.withSelection(ctx, filter, func(s *listing.Selection) error {
			return read(s, func(item T) (bool, error) {
				left--
				more = yield(item, nil)
				return more && left != 0, nil
			})
		})
		if err != nil && more {
			var none T
			yield(none, err)
		}
	}
}

// Count returns the number of pins that match filter, ignoring After and Limit. Counts of all pins,
// by type or by peer come from counters. A single range (NamePrefix, or creation times) and any
// combination of Name, Meta and Peer are counted in the indexes. Other filters cost as much as Pins.
func (r *reader) Count(ctx context.Context, filter api.PinFilter) (uint64, error) {
	filter.After, filter.Limit = api.Cid{}, 0
	count := uint64(0)
	err := r.withSelection(ctx, filter, func(s *listing.Selection) (err error) {
		count, err = s.Count()
		return err
	})
	return count, err
}

// withSelection plans the query for filter on a snapshot of the database and calls fn with the plan.
func (r *reader) withSelection(ctx context.Context, filter api.PinFilter, fn func(*listing.Selection) error) error {
	return r.withSnapshot(func(g *generation, snapshot pebble.Reader) error {
		meta, err := layout.LoadMeta(snapshot)
		if err != nil {
			return err
		}
		// The peer table is append-only and published before its numbers are used, so it covers the snapshot.
		return fn(listing.Select(listing.Source{Reader: snapshot, Meta: meta, Peers: *g.peers.Load(),
			SortLimit: r.sortLimit, Stop: r.databases.stopCheck(ctx)}, filter))
	})
}

// withSnapshot calls fn with the current generation and a snapshot of its database.
func (r *reader) withSnapshot(fn func(*generation, pebble.Reader) error) error {
	g, err := r.databases.acquire()
	if err != nil {
		return err
	}
	defer r.databases.release(g)
	snapshot := g.db.NewSnapshot()
	defer snapshot.Close()
	return fn(g, snapshot)
}

// snapshotSeq turns a read of a snapshot into an iterator. read must return once yield returns an error.
func snapshotSeq[T any](r *reader, read func(snapshot pebble.Reader, yield func(T) error) error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		enough := errors.New("enough")
		err := r.withSnapshot(func(_ *generation, snapshot pebble.Reader) error {
			return read(snapshot, func(item T) error {
				if !yield(item, nil) {
					return enough
				}
				return nil
			})
		})
		if err != nil && !errors.Is(err, enough) {
			var none T
			yield(none, err)
		}
	}
}

// Newest lists the pins that match filter, newest first. Pins created in the same second are in no
// particular order, and After is ignored. It reads every pin between the matches, so it suits time
// ranges and conditions that most pins meet.
func (r *reader) Newest(ctx context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error] {
	filter.After = api.Cid{}
	return list(ctx, r, filter, (*listing.Selection).Newest)
}

// WantingReplicas lists the pins whose number of holders is below both their maximum replication
// factor and the argument peers, that is, the pins that could gain a replica in a cluster of that
// size. Pins with the fewest holders come first. The cost is proportional to the result.
func (r *reader) WantingReplicas(peers int) iter.Seq2[api.Pin, error] {
	if peers < 1 {
		return func(func(api.Pin, error) bool) {}
	}
	return list(context.Background(), r, api.PinFilter{}, func(s *listing.Selection, fn func(api.Pin) (bool, error)) error {
		return s.BelowMax(peers, fn)
	})
}

// Dump reads a snapshot of the pinset in constant memory. It calls begin with the snapshot's
// applied index, then each with every pin, ordered by binary CID. An error from either callback
// ends the dump and is returned.
func (r *reader) Dump(begin func(applied uint64) error, each func(api.Pin) error) error {
	return r.withSelection(context.Background(), api.PinFilter{}, func(s *listing.Selection) error {
		if err := begin(s.Meta.Applied); err != nil {
			return err
		}
		return s.Pins(func(pin api.Pin) (bool, error) { return true, each(pin) })
	})
}
