package listing

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

// cidIterator yields binary CIDs, each valid until the next call.
type cidIterator interface {
	next() ([]byte, bool)
	close() error // also returns the error that ended the iteration
}

// cursor iterates over keys that consist of a prefix and a CID.
type cursor struct {
	it     *pebble.Iterator
	prefix []byte
	key    []byte // scratch buffer
	steps  int    // steps to try before seeking, adapted to recent seeks
}

// newCursor returns a cursor positioned at the first CID after last.
func newCursor(r pebble.Reader, prefix []byte, last cid.Cid) (*cursor, error) {
	it, err := r.NewIter(&pebble.IterOptions{LowerBound: layout.StartAfter(prefix, last), UpperBound: layout.PrefixEnd(prefix)})
	if err != nil {
		return nil, fmt.Errorf("list pins: %w", err)
	}
	it.First()
	return &cursor{it: it, prefix: prefix, steps: maxSteps}, nil
}

func (c *cursor) valid() bool { return c.it.Valid() }

func (c *cursor) cid() []byte { return c.it.Key()[len(c.prefix):] }

// seek moves to the first CID at or after data. A step costs a tenth of a seek, so it tries a few
// steps first.
func (c *cursor) seek(data []byte) {
	if c.valid() && string(c.cid()) <= string(data) {
		for range c.steps {
			if string(c.cid()) >= string(data) {
				break
			}
			if !c.it.Next() {
				return
			}
		}
		if string(c.cid()) >= string(data) {
			c.steps = min(c.steps+1, maxSteps)
			return
		}
	}
	c.steps = max(c.steps/2, 1)
	c.key = append(append(c.key[:0], c.prefix...), data...)
	c.it.SeekGE(c.key)
}

// maxSteps is enough to reach the next match without a seek when a tenth of the pins match.
const maxSteps = 10

func (c *cursor) close() error { return errors.Join(c.it.Error(), c.it.Close()) }

// union merges cursors over disjoint sets of CIDs.
type union []*cursor

// first returns the cursor at the smallest CID, or nil at the end.
func (u union) first() *cursor {
	var out *cursor
	for _, c := range u {
		if c.valid() && (out == nil || string(c.cid()) < string(out.cid())) {
			out = c
		}
	}
	return out
}

// seek moves to the first CID at or after data.
func (u union) seek(data []byte) {
	for _, c := range u {
		if c.valid() && string(c.cid()) < string(data) {
			c.seek(data)
		}
	}
}

// intersection yields the CIDs that are in all unions. It advances each union to the largest
// current CID until they agree.
type intersection struct {
	unions  []union
	stop    func() error // an error aborts the iteration
	last    []byte
	started bool
	err     error
}

func (a *intersection) next() ([]byte, bool) {
	if a.started {
		if first := a.unions[0].first(); first != nil {
			first.it.Next()
		}
	}
	a.started = true
	for agreed := 0; agreed < len(a.unions); {
		if a.err = a.stop(); a.err != nil {
			return nil, false
		}
		u := a.unions[agreed]
		if agreed > 0 {
			u.seek(a.last)
		}
		at := u.first()
		switch {
		case at == nil:
			return nil, false
		case agreed == 0 || string(at.cid()) != string(a.last):
			a.last = append(a.last[:0], at.cid()...)
			if agreed > 0 {
				a.unions[0].seek(a.last)
				agreed = 0
				continue
			}
		}
		agreed++
	}
	return a.last, true
}

func (a *intersection) close() error {
	err := a.err
	for _, u := range a.unions {
		for _, c := range u {
			err = errors.Join(err, c.close())
		}
	}
	return err
}

// keyRange is the keys from from up to, but excluding, to in an index that is not ordered by CID.
type keyRange struct{ from, to []byte }

// rangeIterator yields the CIDs of a keyRange in key order, or in reverse.
type rangeIterator struct {
	it      *pebble.Iterator
	reverse bool
	last    string // CIDs up to this one are yielded as nil
	started bool
	err     error
}

func (s *table) openRange(r keyRange, last cid.Cid) (*rangeIterator, error) {
	it, err := s.Reader.NewIter(&pebble.IterOptions{LowerBound: r.from, UpperBound: r.to})
	if err != nil {
		return nil, fmt.Errorf("list pins: %w", err)
	}
	return &rangeIterator{it: it, last: last.KeyString()}, nil
}

func (w *rangeIterator) next() ([]byte, bool) {
	step := w.it.Next
	switch {
	case w.reverse && w.started:
		step = w.it.Prev
	case w.reverse:
		step = w.it.Last
	case !w.started:
		step = w.it.First
	}
	w.started = true
	if ok := step(); !ok || w.err != nil {
		return nil, false
	}
	data, ok := layout.CidOf(w.it.Key())
	if !ok {
		w.err = fmt.Errorf("list pins: index key %x is corrupt", w.it.Key())
		return nil, false
	}
	if w.last != "" && string(data) <= w.last {
		return nil, true
	}
	return data, true
}

func (w *rangeIterator) close() error { return errors.Join(w.err, w.it.Error(), w.it.Close()) }

// sliceIterator yields CIDs from memory.
type sliceIterator []string

func (l *sliceIterator) next() ([]byte, bool) {
	if len(*l) == 0 {
		return nil, false
	}
	first := (*l)[0]
	*l = (*l)[1:]
	return []byte(first), true
}

func (*sliceIterator) close() error { return nil }

// shortest advances the sources in lockstep and returns the sorted CIDs of the first that ends, or
// nil if none ends within steps. It closes the sources.
func shortest(sources []cidIterator, steps int) (found *sliceIterator, err error) {
	defer func() {
		for _, w := range sources {
			err = errors.Join(err, w.close())
		}
	}()
	cids := make([][]string, len(sources))
	for range steps {
		for i, w := range sources {
			data, ok := w.next()
			if !ok {
				slices.Sort(cids[i])
				return (*sliceIterator)(&cids[i]), nil
			}
			if data != nil {
				cids[i] = append(cids[i], string(data))
			}
		}
	}
	return nil, nil
}

// claimedPins yields each CID that has claim records once, in order.
type claimedPins struct {
	index *cursor
	last  []byte
	err   error
}

func (c *claimedPins) next() ([]byte, bool) {
	for ; c.index.valid(); c.index.it.Next() {
		size, _, err := cid.CidFromBytes(c.index.cid())
		if c.err = err; err != nil {
			break
		}
		if data := c.index.cid()[:size]; string(data) != string(c.last) {
			c.last = append(c.last[:0], data...)
			return c.last, true
		}
	}
	return nil, false
}

func (c *claimedPins) close() error { return errors.Join(c.err, c.index.close()) }
