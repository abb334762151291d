package asking

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	searchBatch   = 256  // pins per status request
	maxCandidates = 4096 // pins that one search may read only to filter or count them
	// maxCountScan limits the pins read to count matches for a name pattern that has no index. Every
	// page of a listing repeats that count.
	maxCountScan = 100_000
)

// SearchPinset reads the pinset. Allocations yields pins ordered by CID bytes.
type SearchPinset interface {
	Allocation(context.Context, api.Cid) (api.Pin, error)
	Allocations(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
	// Newest yields pins newest first, at a resolution of one second.
	Newest(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
	Count(context.Context, api.PinFilter) (uint64, error)
}

// SearchStatuses fetches pin statuses from the peers.
type SearchStatuses interface {
	StatusAll(context.Context, api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error]
}

// Latest searches for the newest pins that match a Pinning Service API query, including conditions
// that have no index, such as status.
type Latest struct{ source pinSource }

// NewLatest returns the service that answers Pinning Service API searches, newest pins first.
func NewLatest(pinset SearchPinset, statuses SearchStatuses) *Latest {
	return &Latest{pinSource{pinset: pinset, statuses: statuses}}
}

// Search returns the newest matching pins and the number of matches. Where possible it reads few
// more pins than it returns.
func (s *Latest) Search(ctx context.Context, wanted api.PinSearch) (api.FoundPins, error) {
	return searcher{s.source, &heldPins{}}.find(ctx, wanted)
}

// searcher plans and runs a search.
type searcher struct {
	searchSource
	held *heldPins
}

func (s searcher) find(ctx context.Context, wanted api.PinSearch) (api.FoundPins, error) {
	found := topN{limit: wanted.Limit + 1} // one extra, to find the page boundary
	if err := s.search(ctx, query{wanted}, &found); err != nil {
		return api.FoundPins{}, err
	}
	out := api.FoundPins{Count: found.count, Pins: make([]api.FoundPin, 0, len(found.rows))}
	for _, row := range found.page(wanted.Limit) {
		out.Pins = append(out.Pins, row.pin.withStatus(row.info))
	}
	return out, nil
}

// search picks the smallest source of candidates: the listed CIDs; an index, if it has few matches;
// the unfinished pins, if the query excludes pinned ones; otherwise all pins, newest first, until
// it has enough.
func (s searcher) search(ctx context.Context, q query, found *topN) error {
	if len(q.Cids) > 0 || q.indexed() {
		pins, all, err := s.candidates(ctx, q)
		switch {
		case err != nil:
			return err
		case len(q.Cids) > 0 || all && len(pins) <= searchBatch:
			return s.addMatching(ctx, q, pins, found)
		case all && q.wantsPinned():
			return s.searchPages(ctx, q, found, pagesOf(pins))
		}
	}
	if !q.wantsPinned() {
		return s.searchUnpinned(ctx, q, found)
	}
	return s.searchPages(ctx, q, found, s.pages(ctx, q))
}

// candidates returns the pins that match q, ignoring status. all is false if an index lookup found
// more than maxCandidates or candidateBytes.
func (s searcher) candidates(ctx context.Context, q query) (pins []entry, all bool, err error) {
	bytes := 0
	for _, c := range q.Cids {
		on, err := s.on(ctx, c)
		if bytes += memoryOf(on); err == nil {
			err = s.held.hold(ctx, bytes)
		}
		if err != nil {
			return nil, false, err
		}
		pins = append(pins, slices.DeleteFunc(on, func(pin entry) bool { return !q.Selects(pin) })...)
	}
	if len(q.Cids) > 0 {
		return pins, true, nil
	}
	for pin, err := range s.matching(ctx, q.filter()) {
		if err != nil {
			return nil, false, err
		}
		if !q.Selects(pin) {
			continue
		}
		if bytes += variableMemory(&pin.Pin); len(pins) == maxCandidates || bytes > candidateBytes {
			return nil, false, nil
		}
		pins = append(pins, pin)
	}
	return pins, true, nil
}

// addMatching fetches the statuses of pins and adds those with a wanted status to found.
func (s searcher) addMatching(ctx context.Context, q query, pins []entry, found *topN) error {
	for batch := range slices.Chunk(pins, searchBatch) {
		infos, err := s.statusesOf(ctx, batch)
		if err != nil {
			return err
		}
		for i, pin := range batch {
			found.addIfMatch(q, pin, infos[i])
		}
		if err := s.held.hold(ctx, found.bytes); err != nil {
			return err
		}
	}
	return nil
}

// searchPages reads pins newest first until it has more than q.Limit results or runs out. Most pins
// are pinned, so it reads few.
func (s searcher) searchPages(ctx context.Context, q query, found *topN, next pager) error {
	for n := q.Limit + 1; ; n = max(n, min(4*n, searchBatch)) {
		pins, err := next(n)
		if err != nil {
			return err
		}
		if q.anyStatus() {
			for _, pin := range pins {
				found.add(pin, api.GlobalPinInfo{})
			}
		} else if err := s.addMatching(ctx, q, pins, found); err != nil {
			return err
		}
		if found.count > q.Limit {
			found.count, err = s.total(ctx, q, found.count)
			if err != nil {
				return err
			}
			break
		}
		if len(pins) < n {
			break
		}
	}
	if q.anyStatus() {
		return s.fillStatuses(ctx, q, found)
	}
	return nil
}

// unpinnedStatuses covers every pin that the Pinning Service API does not report as pinned: at
// least one peer has one of these statuses for it.
const unpinnedStatuses = api.StatusError | api.StatusPinning | api.StatusUnpinning | api.StatusUnpinned |
	api.StatusQueued | api.StatusUnexpectedlyUnpinned

// searchUnpinned adds to found the matching pins that are queued, being fetched or failed on some peer.
func (s searcher) searchUnpinned(ctx context.Context, q query, found *topN) error {
	var refused error
	err := s.eachUnpinned(ctx, q, func(pins []entry, infos []api.GlobalPinInfo) bool {
		for i, pin := range pins {
			found.addIfMatch(q, pin, infos[i])
		}
		refused = s.held.hold(ctx, found.bytes)
		return refused == nil
	})
	return cmp.Or(err, refused)
}

// eachUnpinned calls fn with batches of pins that are unfinished on some peer and match q, ignoring
// status, until fn returns false.
func (s searcher) eachUnpinned(ctx context.Context, q query, fn func([]entry, []api.GlobalPinInfo) bool) error {
	var pins []entry
	more, bytes := true, 0
	flush := func() error {
		infos, err := s.statusesOf(ctx, pins)
		if err == nil && len(pins) > 0 {
			more = fn(pins, infos)
		}
		clear(pins)
		pins, bytes = pins[:0], 0
		return err
	}
	for pin, err := range s.unfinished(ctx) {
		if err != nil {
			return err
		}
		if pin.Type != api.TypeData || !q.Selects(pin) {
			continue
		}
		if pins, bytes = append(pins, pin), bytes+variableMemory(&pin.Pin); len(pins) < searchBatch && bytes < batchBytes {
			continue
		}
		if err := flush(); err != nil || !more {
			return err
		}
	}
	return flush()
}

// total counts the matches of a query that has more than one page. If counting would read too many
// pins it returns found, which is enough to show that more pages exist. At most about maxCandidates
// pins are checked for an unwanted status and subtracted.
func (s searcher) total(ctx context.Context, q query, found int) (int, error) {
	n, err := s.countByIndex(ctx, q)
	// The index count includes replaced pins and ignores name patterns. Recount by reading the pins if
	// they are few or there is a pattern.
	if err == nil && (n <= searchBatch || q.Name != "" && q.Match != api.MatchExact) {
		if n > maxCountScan {
			return found, nil
		}
		n, err = s.countByScan(ctx, q)
	}
	if err != nil || q.anyStatus() {
		return n, err
	}
	checked := 0
	err = s.eachUnpinned(ctx, q, func(pins []entry, infos []api.GlobalPinInfo) bool {
		for i, pin := range pins {
			if !slices.Contains(q.Statuses, pin.serviceStatus(infos[i])) {
				n--
			}
		}
		checked += len(pins)
		return checked < maxCandidates
	})
	return max(n, found), err
}

// countByScan counts matches, ignoring status, by reading each pin.
func (s searcher) countByScan(ctx context.Context, q query) (n int, err error) {
	for pin, err := range s.matching(ctx, q.filter()) {
		if err != nil {
			return 0, err
		}
		if q.Selects(pin) {
			n++
		}
	}
	return n, nil
}

// countByIndex counts matches, ignoring status and inexact name patterns. The index has a
// resolution of one second, so the pins in the two boundary seconds are read and checked
// individually.
func (s searcher) countByIndex(ctx context.Context, q query) (int, error) {
	inner := q.filter()
	edges := map[int64]bool{}
	inner.CreatedAfter, inner.CreatedBefore = time.Time{}, time.Time{}
	if !q.After.IsZero() {
		second := q.After.Truncate(time.Second)
		inner.CreatedAfter = second.Add(time.Second - time.Nanosecond)
		edges[second.Unix()] = true
	}
	if !q.Before.IsZero() {
		inner.CreatedBefore = q.Before.Truncate(time.Second)
		edges[inner.CreatedBefore.Unix()] = true
	}
	n, err := s.count(ctx, inner)
	if err != nil {
		return 0, err
	}
	for second := range edges {
		edge := q.filter()
		edge.CreatedAfter, edge.CreatedBefore = time.Unix(second, -1), time.Unix(second+1, 0)
		for pin, err := range s.matching(ctx, edge) {
			if err != nil {
				return 0, err
			}
			if q.Selects(pin) {
				n++
			}
		}
	}
	return int(n), nil
}

// fillStatuses trims found to one page and fetches its statuses.
func (s searcher) fillStatuses(ctx context.Context, q query, found *topN) error {
	found.rows = found.page(q.Limit)
	infos, err := s.statusesOf(ctx, found.pins())
	if err != nil {
		return err
	}
	for i := range found.rows {
		found.rows[i].info = infos[i]
	}
	return nil
}

// query adds planning methods to a search.
type query struct{ api.PinSearch }

// Selects reports whether pin matches the query, ignoring status. Replaced pins never match: the
// cluster keeps them only for their blocks, and the Pinning Service API treats them as deleted.
func (q query) Selects(pin entry) bool {
	return !pin.replaced() && q.PinSearch.Selects(pin.Pin)
}

// filter returns a pinset filter that selects a superset of the query's matches.
func (q query) filter() api.PinFilter {
	f := api.PinFilter{Types: []api.PinType{api.TypeData}, Meta: q.Meta, CreatedBefore: q.Before}
	if !q.After.IsZero() {
		// Pin.Requested is less than a second after the pin's timestamp.
		f.CreatedAfter = q.After.Add(-time.Second)
	}
	if q.Match == api.MatchExact {
		f.Name = q.Name
	}
	return f
}

// indexed reports whether a name or metadata index narrows the query. A time range does not count,
// because it may cover most pins.
func (q query) indexed() bool {
	return q.Match == api.MatchExact && q.Name != "" || len(q.Meta) > 0
}

// wantsPinned reports whether the query includes the status pinned, which most pins have.
func (q query) wantsPinned() bool { return slices.Contains(q.Statuses, api.ServicePinned) }

// anyStatus reports whether the query accepts every status.
func (q query) anyStatus() bool {
	return !slices.ContainsFunc(api.ServiceStatuses, func(s api.ServiceStatus) bool { return !slices.Contains(q.Statuses, s) })
}
