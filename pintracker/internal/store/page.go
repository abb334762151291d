package store

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// Entry is a record with its binary CID.
type Entry struct {
	Cid string
	Rec record.Record
}

// scan opens an iterator over the keys with prefix, starting at prefix+from. If after is set, that
// key is excluded.
func (s *Store) scan(prefix, from []byte, after bool) (*pebble.Iterator, error) {
	lower := append(append([]byte(nil), prefix...), from...)
	if after {
		lower = append(lower, 0)
	}
	upper := append([]byte(nil), prefix...)
	for upper[len(upper)-1] == 0xff { // no prefix starts with 0xff
		upper = upper[:len(upper)-1]
	}
	upper[len(upper)-1]++
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return nil, fmt.Errorf("scan status store: %w", err)
	}
	return it, nil
}

// PageSize is the usual number of records per page.
const PageSize = 512

// Page returns up to limit records that match filter and follow the key after, in CID order. No
// iterator stays open between pages, so a slow reader blocks nothing.
func (s *Store) Page(filter api.TrackerStatus, after string, limit int) (out []Entry, err error) {
	err = s.withDB(func() error {
		if s.matchesMost(filter) {
			out, err = s.pageRecords(filter, after, limit)
		} else {
			out, err = s.pageIndex(filter, after, limit)
		}
		return err
	})
	return out, err
}

// matchesMost reports whether filter matches so many records that a full scan is cheaper than the
// status index.
func (s *Store) matchesMost(filter api.TrackerStatus) bool {
	return filter == api.StatusUndefined || s.Count(filter) > s.Count(api.StatusUndefined)/4*3
}

func (s *Store) pageRecords(filter api.TrackerStatus, after string, limit int) (out []Entry, err error) {
	it, err := s.scan([]byte{prefixRecord}, []byte(after), after != "")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok && len(out) < limit; ok = it.Next() {
		rec, err := record.Decode(it.Value())
		if err != nil {
			return nil, err
		}
		if rec.Status.Match(filter) {
			out = append(out, Entry{Cid: string(it.Key()[1:]), Rec: rec})
		}
	}
	return out, it.Error()
}

// pageIndex merges the indexes of the statuses in filter.
func (s *Store) pageIndex(filter api.TrackerStatus, after string, limit int) (out []Entry, err error) {
	var its []*pebble.Iterator
	defer func() {
		for _, it := range its {
			err = errors.Join(err, it.Close())
		}
	}()
	for rest := uint32(filter); rest != 0; rest &= rest - 1 {
		prefix := []byte{prefixStatus, byte(bits.TrailingZeros32(rest))}
		it, err := s.scan(prefix, []byte(after), after != "")
		if err != nil {
			return nil, err
		}
		its = append(its, it)
		it.First()
	}
	for len(out) < limit {
		var first *pebble.Iterator
		for _, it := range its {
			if it.Valid() && (first == nil || bytes.Compare(it.Key()[2:], first.Key()[2:]) < 0) {
				first = it
			}
		}
		if first == nil {
			break
		}
		cid := string(first.Key()[2:])
		first.Next()
		rec, known, err := s.read(cid)
		if err != nil {
			return nil, err
		}
		// The record may have changed since the iterators were opened, and its CID may appear under two statuses.
		if known && rec.Status.Match(filter) && (len(out) == 0 || out[len(out)-1].Cid != cid) {
			out = append(out, Entry{Cid: cid, Rec: rec})
		}
	}
	for _, it := range its {
		err = errors.Join(err, it.Error())
	}
	return out, err
}
