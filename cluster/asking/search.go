package asking

import (
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	few  = 256  // pins whose statuses are asked for at once
	many = 4096 // pins that are looked at for one list though they may be no results
	// readable is how many pins are read, at most, to count those whose names match
	// in a way that no index has. It takes a moment, and each page of a list does it.
	readable = 100_000
)

// SearchPinset reads the pins. Allocations yields in the order of the CIDs' bytes.
type SearchPinset interface {
	Allocation(context.Context, api.Cid) (api.Pin, error)
	Allocations(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
	// Newest yields those of the latest second first.
	Newest(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
	Count(context.Context, api.PinFilter) (uint64, error)
}

// SearchStatuses asks the peers how far they got.
type SearchStatuses interface {
	StatusAll(context.Context, api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error]
}

// Latest finds the latest pins by conditions for which the pinset has no index,
// such as how far the peers got.
type Latest struct {
	pinset   SearchPinset
	statuses SearchStatuses
}

// NewLatest returns the search among the pins of a cluster.
func NewLatest(pinset SearchPinset, statuses SearchStatuses) *Latest {
	return &Latest{pinset: pinset, statuses: statuses}
}

// Search returns the latest pins that meet the conditions. It looks at few more
// than that where it can.
func (s *Latest) Search(ctx context.Context, wanted api.PinSearch) (api.FoundPins, error) {
	found := newest{limit: wanted.Limit + 1} // with the first of the next page
	if err := s.search(ctx, query{wanted}, &found); err != nil {
		return api.FoundPins{}, err
	}
	out := api.FoundPins{Count: found.count, Pins: make([]api.FoundPin, 0, len(found.rows))}
	for _, row := range found.page(wanted.Limit) {
		out.Pins = append(out.Pins, api.FoundPin{Pin: row.pin, Status: row.info})
	}
	return out, nil
}

// search finds what a query selects. Pins come from where the fewest have to be
// looked at: those that are named, those that an index finds if they are not too
// many, those that some peer has not pinned when pinned ones are not asked for,
// and else all, the latest first, until there are enough.
func (s *Latest) search(ctx context.Context, q query, found *newest) error {
	if len(q.Cids) > 0 || q.indexed() {
		pins, all, err := s.selected(ctx, q)
		switch {
		case err != nil:
			return err
		case len(q.Cids) > 0 || all && len(pins) <= few:
			return s.offer(ctx, q, pins, found)
		case all && q.wantsPinned():
			return s.searchPages(ctx, q, found, pagesOf(pins))
		}
	}
	if !q.wantsPinned() {
		return s.searchUnpinned(ctx, q, found)
	}
	return s.searchPages(ctx, q, found, s.pages(ctx, q))
}

// selected returns the pins that match but for their status, and whether these
// are all. Of those that are named it returns all.
func (s *Latest) selected(ctx context.Context, q query) (pins []api.Pin, all bool, err error) {
	for _, c := range q.Cids {
		pin, err := s.pinset.Allocation(ctx, c)
		switch {
		case errors.Is(err, api.ErrNotFound):
		case err != nil:
			return nil, false, err
		case q.Selects(pin):
			pins = append(pins, pin)
		}
	}
	if len(q.Cids) > 0 {
		return pins, true, nil
	}
	for pin, err := range s.pinset.Allocations(ctx, q.filter()) {
		if err != nil {
			return nil, false, err
		}
		if !q.Selects(pin) {
			continue
		}
		if len(pins) == many {
			return nil, false, nil
		}
		pins = append(pins, pin)
	}
	return pins, true, nil
}

// offer asks how far some pins are, and takes those that have a wanted status.
func (s *Latest) offer(ctx context.Context, q query, pins []api.Pin, found *newest) error {
	for batch := range slices.Chunk(pins, few) {
		infos, err := s.statusesOf(ctx, batch)
		if err != nil {
			return err
		}
		for _, pin := range batch {
			found.offer(q, pin, infoOf(infos, pin))
		}
	}
	return nil
}

// searchPages looks at the latest pins until there are more results than asked
// for, or no more pins. Most are pinned, so that these are few.
func (s *Latest) searchPages(ctx context.Context, q query, found *newest, next pager) error {
	for n := q.Limit + 1; ; n = max(n, min(4*n, few)) {
		pins, err := next(n)
		if err != nil {
			return err
		}
		if q.anyStatus() {
			for _, pin := range pins {
				found.add(pin, api.GlobalPinInfo{})
			}
		} else if err := s.offer(ctx, q, pins, found); err != nil {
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

// unpinnedStatuses are those of which a peer has one at least when the service
// does not call a pin pinned.
const unpinnedStatuses = api.StatusError | api.StatusPinning | api.StatusUnpinning | api.StatusUnpinned | api.StatusQueued | api.StatusUnexpectedlyUnpinned

// searchUnpinned looks at the pins that some peer does not have.
func (s *Latest) searchUnpinned(ctx context.Context, q query, found *newest) error {
	return s.eachUnpinned(ctx, q, func(pins []api.Pin, infos map[string]api.GlobalPinInfo) bool {
		for _, pin := range pins {
			found.offer(q, pin, infoOf(infos, pin))
		}
		return true
	})
}

// eachUnpinned calls fn with the pins that some peer does not have and that
// match but for their status, some at a time, until it returns false.
func (s *Latest) eachUnpinned(ctx context.Context, q query, fn func([]api.Pin, map[string]api.GlobalPinInfo) bool) error {
	var pins []api.Pin
	more := true
	flush := func() error {
		infos, err := s.statusesOf(ctx, pins)
		if err == nil && len(pins) > 0 {
			more = fn(pins, infos)
		}
		pins = pins[:0]
		return err
	}
	for info, err := range s.statuses.StatusAll(ctx, api.StatusQuery{Filter: unpinnedStatuses}) {
		if err != nil {
			return err
		}
		pin, err := s.pinset.Allocation(ctx, info.Cid)
		if errors.Is(err, api.ErrNotFound) {
			continue // a peer is about to drop it
		}
		if err != nil {
			return err
		}
		if pin.Type != api.TypeData || !q.Selects(pin) {
			continue
		}
		if pins = append(pins, pin); len(pins) < few {
			continue
		}
		if err := flush(); err != nil || !more {
			return err
		}
	}
	return flush()
}

// total is how many pins a query selects, of which more were found than it
// asked for. Where too many pins would have to be read, it is as many as were
// found: that there are more is what a client has to know. Those that have
// another status are subtracted as far as they are not too many.
func (s *Latest) total(ctx context.Context, q query, found int) (int, error) {
	n, err := s.count(ctx, q)
	// The indexes count replaced pins, too, so a short list is counted by reading it.
	if err == nil && (n <= few || q.Name != "" && q.Match != api.MatchExact) {
		if n > readable {
			return found, nil
		}
		n, err = s.read(ctx, q)
	}
	if err != nil || q.anyStatus() {
		return n, err
	}
	looked := 0
	err = s.eachUnpinned(ctx, q, func(pins []api.Pin, infos map[string]api.GlobalPinInfo) bool {
		for _, pin := range pins {
			if !slices.Contains(q.Statuses, api.ServiceStatusOf(pin, infoOf(infos, pin))) {
				n--
			}
		}
		looked += len(pins)
		return looked < many
	})
	return max(n, found), err
}

// read counts what matches, whatever its status, by looking at each pin.
func (s *Latest) read(ctx context.Context, q query) (n int, err error) {
	for pin, err := range s.pinset.Allocations(ctx, q.filter()) {
		if err != nil {
			return 0, err
		}
		if q.Selects(pin) {
			n++
		}
	}
	return n, nil
}

// count counts what matches, whatever its status, but for a name that is not to
// match exactly. In the seconds of its bounds, it depends on each pin what Requested
// makes of them, so these are looked at, and the others are counted.
func (s *Latest) count(ctx context.Context, q query) (int, error) {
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
	n, err := s.pinset.Count(ctx, inner)
	if err != nil {
		return 0, err
	}
	for second := range edges {
		edge := q.filter()
		edge.CreatedAfter, edge.CreatedBefore = time.Unix(second, -1), time.Unix(second+1, 0)
		for pin, err := range s.pinset.Allocations(ctx, edge) {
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

// fillStatuses asks for the statuses of the results.
func (s *Latest) fillStatuses(ctx context.Context, q query, found *newest) error {
	found.rows = found.page(q.Limit)
	infos, err := s.statusesOf(ctx, found.pins())
	if err != nil {
		return err
	}
	for i, row := range found.rows {
		found.rows[i].info = infoOf(infos, row.pin)
	}
	return nil
}

// statusesOf asks for those of some pins, by the keys of their CIDs.
func (s *Latest) statusesOf(ctx context.Context, pins []api.Pin) (map[string]api.GlobalPinInfo, error) {
	out := map[string]api.GlobalPinInfo{}
	if len(pins) == 0 {
		return out, nil // no CIDs would mean all of them
	}
	query := api.StatusQuery{}
	for _, pin := range pins {
		query.Cids = append(query.Cids, pin.Cid)
	}
	for info, err := range s.statuses.StatusAll(ctx, query) {
		if err != nil {
			return nil, err
		}
		out[info.Cid.KeyString()] = info
	}
	return out, nil
}

func infoOf(infos map[string]api.GlobalPinInfo, pin api.Pin) api.GlobalPinInfo {
	if info, ok := infos[pin.Cid.KeyString()]; ok {
		return info
	}
	return pin.GlobalInfo()
}
