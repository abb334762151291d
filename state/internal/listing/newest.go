package listing

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

// position is the place of a row in the order of creation.
type position struct {
	seconds int64
	micros  uint32
	id      string // CID or claim ID
}

func (r row) position() position {
	return position{r.pin.GetTimestamp(), r.pin.Micros, r.cid.KeyString() + string(r.claim.GetKey())}
}

// newestFirst orders positions by time, then by ID, both descending.
func newestFirst(a, b position) int {
	return cmp.Or(cmp.Compare(b.seconds, a.seconds), cmp.Compare(b.micros, a.micros), cmp.Compare(b.id, a.id))
}

// newest calls fn with the matching rows in the order of newestFirst until it returns false.
func (s *table) newest(fn func(row) (bool, error)) error { return s.byTime(false, fn) }

// byTime is newest or, with oldestFirst, its reverse.
func (s *table) byTime(oldestFirst bool, fn func(row) (bool, error)) error {
	if len(s.lists) > 0 || s.filter.NamePrefix != "" {
		found, err := s.candidates()
		if err != nil {
			return err
		}
		if found != nil {
			_, err := s.sorted(oldestFirst, fn, func(collect func(row) (bool, error)) error { return s.visit(new(*found), collect) })
			return err
		}
	}
	if s.claimsOf != "" {
		return s.eachInRange(s.timeRange(), !oldestFirst, fn)
	}
	return s.bySecond(oldestFirst, fn)
}

// bySecond is byTime for pins. Their time index has only whole seconds, so it sorts the pins
// of each second in memory.
func (s *table) bySecond(oldestFirst bool, fn func(row) (bool, error)) error {
	keys := s.timeRange()
	for {
		// Find the next second with a match.
		var next *int64
		err := s.eachInRange(keys, !oldestFirst, func(r row) (bool, error) {
			next = new(r.pin.GetTimestamp())
			return false, nil
		})
		if err != nil || next == nil {
			return err
		}
		second := keyRange{secondKey(*next), layout.PrefixEnd(secondKey(*next))}
		more, err := s.sorted(oldestFirst, fn, func(collect func(row) (bool, error)) error { return s.eachInRange(second, false, collect) })
		if err != nil || !more {
			return err
		}
		if oldestFirst {
			keys.from = second.to
		} else {
			keys.to = second.from
		}
		if bytes.Compare(keys.from, keys.to) >= 0 {
			return nil
		}
	}
}

// sorted calls fn with the rows of read in the order of byTime, and reports whether fn wants more.
// To bound its memory, it calls read once for every SortLimit rows.
func (s *table) sorted(oldestFirst bool, fn func(row) (bool, error), read func(collect func(row) (bool, error)) error) (more bool, err error) {
	limit, compare := max(1, s.SortLimit), newestFirst
	if oldestFirst {
		compare = func(a, b position) int { return newestFirst(b, a) }
	}
	var done *position // last position passed to fn in the previous round
	for {
		var batch []position
		truncated := false
		keepFirst := func() {
			slices.SortFunc(batch, compare)
			batch, truncated = batch[:min(len(batch), limit)], truncated || len(batch) > limit
		}
		err := read(func(r row) (bool, error) {
			if p := r.position(); done == nil || compare(*done, p) < 0 {
				if batch = append(batch, p); len(batch) == 2*limit {
					keepFirst()
				}
			}
			return true, nil
		})
		if err != nil {
			return false, err
		}
		keepFirst()
		ids := make(sliceIterator, len(batch))
		for i, p := range batch {
			ids[i] = p.id
		}
		more = true
		err = s.visit(&ids, func(r row) (_ bool, err error) {
			more, err = fn(r)
			return more, err
		})
		if err != nil || !more || !truncated {
			return more, err
		}
		done = &batch[len(batch)-1]
	}
}
