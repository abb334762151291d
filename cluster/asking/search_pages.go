package asking

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// pager returns the next n pins that match a query, ignoring status, newest first. It returns fewer at the
// end.
type pager func(n int) ([]entry, error)

// pagesOf returns a pager over pins, which it sorts in place.
func pagesOf(pins []entry) pager {
	slices.SortFunc(pins, func(a, b entry) int {
		return newerFirst(row{at: a.Requested(), pin: a}, row{at: b.Requested(), pin: b})
	})
	return func(n int) ([]entry, error) {
		page := pins[:min(n, len(pins))]
		pins = pins[len(page):]
		return page, nil
	}
}

// pages returns a pager over the entire pinset.
func (s searcher) pages(ctx context.Context, q query) pager {
	find := s.walkNewest
	var returned []entry // already returned pins from the last microsecond, which the next page overlaps
	return func(n int) ([]entry, error) {
		n += len(returned)
		page, ok, err := find(ctx, q, n)
		if err == nil && !ok {
			find = s.scan
			page, _, err = find(ctx, q, n)
		}
		page = slices.DeleteFunc(page, func(pin entry) bool {
			return slices.ContainsFunc(returned, func(g entry) bool { return g.Cid == pin.Cid && g.key() == pin.key() })
		})
		if len(page) > 0 {
			last := page[len(page)-1].Requested()
			returned = slices.DeleteFunc(slices.Concat(returned, page), func(pin entry) bool { return !pin.Requested().Equal(last) })
			q.Before = last.Add(time.Microsecond)
		}
		return page, err
	}
}

// walkNewest walks the time index backwards until it has n matches. It gives up (ok is false) after
// too many misses, because an index step costs as much as several steps of a scan.
func (s searcher) walkNewest(ctx context.Context, q query, n int) (_ []entry, ok bool, err error) {
	page, missed := topN{limit: n}, 0
	filter := q.filter()
	filter.Name, filter.Meta = "", nil // match these here, to count the misses
	for pin, err := range s.newest(ctx, filter) {
		if err != nil {
			return nil, false, err
		}
		// Read the entire second: the index does not order pins within it.
		if len(page.rows) == n && pin.Timestamp.Before(page.rows[n-1].at.Truncate(time.Second)) {
			break
		}
		if q.Selects(pin) {
			page.add(pin, api.GlobalPinInfo{})
			if err := s.held.hold(ctx, page.bytes); err != nil {
				return nil, false, err
			}
		} else if missed++; missed > maxCandidates && len(page.rows) < n {
			return nil, false, nil
		}
	}
	return page.pins(), true, nil
}

// scan reads every pin that the filter selects and returns the newest n or more matches.
func (s searcher) scan(ctx context.Context, q query, n int) (_ []entry, ok bool, err error) {
	n = max(n, searchBatch)
	var pins []entry
	bytes := 0
	latest := func() {
		next := pagesOf(pins)
		pins, _ = next(n)
		clear(pins[len(pins):cap(pins)])
		bytes = memoryOf(pins)
	}
	for pin, err := range s.matching(ctx, q.filter()) {
		if err != nil {
			return nil, false, err
		}
		if q.Selects(pin) {
			pins, bytes = append(pins, pin), bytes+variableMemory(&pin.Pin)
		}
		if err := s.held.hold(ctx, bytes); err != nil {
			return nil, false, err
		}
		if len(pins) == 4*n || len(pins) > n+n/4 && bytes > candidateBytes {
			latest()
		}
	}
	latest()
	return pins, true, nil
}

// topN keeps the newest limit rows, newest first, and counts all rows added.
type topN struct {
	limit int
	count int
	rows  []row
	bytes int // the variableMemory of rows
}

type row struct {
	at   time.Time
	pin  entry
	info api.GlobalPinInfo
}

// addIfMatch adds pin if the query selects its status.
func (n *topN) addIfMatch(q query, pin entry, info api.GlobalPinInfo) {
	if slices.Contains(q.Statuses, pin.serviceStatus(info)) {
		n.add(pin, info)
	}
}

func (n *topN) add(pin entry, info api.GlobalPinInfo) {
	r := row{at: pin.Requested(), pin: pin, info: info}
	at, duplicate := slices.BinarySearchFunc(n.rows, r, newerFirst)
	if duplicate {
		return
	}
	n.count++
	if at == n.limit {
		return
	}
	if len(n.rows) == n.limit {
		n.bytes -= variableMemory(&n.rows[n.limit-1].pin.Pin)
		n.rows = n.rows[:n.limit-1]
	}
	n.bytes += variableMemory(&pin.Pin)
	n.rows = slices.Insert(n.rows, at, r)
}

func (n *topN) pins() []entry {
	var out []entry
	for _, row := range n.rows {
		out = append(out, row.pin)
	}
	return out
}

// page returns at most limit rows. Clients request the next page by the last row's time, and
// JavaScript clients have millisecond precision, so the page ends at a millisecond boundary if it
// contains one.
func (n *topN) page(limit int) []row {
	if len(n.rows) <= limit {
		return n.rows
	}
	for _, step := range []time.Duration{time.Millisecond, time.Microsecond} {
		for end := limit; end > 0; end-- {
			if last := n.rows[end-1].at.Truncate(step); !last.Equal(n.rows[end].at.Truncate(step)) {
				return n.rows[:end]
			}
		}
	}
	return n.rows[:limit]
}

func newerFirst(a, b row) int {
	if c := b.at.Compare(a.at); c != 0 {
		return c
	}
	return cmp.Or(bytes.Compare(a.pin.Cid.Bytes(), b.pin.Cid.Bytes()), cmp.Compare(a.pin.key(), b.pin.key()))
}
