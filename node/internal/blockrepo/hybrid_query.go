package blockrepo

import (
	"context"
	"errors"

	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"

	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// Query implements ds.Datastore by merging the databases and the packs.
func (s *hybridStore) Query(ctx context.Context, q query.Query) (query.Results, error) {
	prefix := ds.NewKey(q.Prefix)
	if prefix != ds.NewKey("/") && !isBlock(prefix.ChildString("x")) {
		return s.db.Query(ctx, q)
	}
	all := &mergedQuery{}
	add := func(it *pebbleQuery, next func() (query.Result, bool)) {
		all.backwards = it.backwards
		all.parts = append(all.parts, &subQuery{next: next, close: it.close})
	}
	var rest query.Query
	for _, db := range []*pebbleStore{s.legacy, s.db} {
		if db == nil {
			continue
		}
		it, left, err := db.startQuery("", q)
		if err != nil {
			return nil, errors.Join(err, all.close())
		}
		rest = left
		add(it, it.next)
	}
	if packs := s.packs.Load(); packs != nil {
		if err := packs.Sync(ctx); err != nil { // sync first, because blocks are added to the pack index only when they are synced
			return nil, errors.Join(err, all.close())
		}
		it, _, err := s.db.startQuery(pack.IndexPrefix, query.Query{Prefix: q.Prefix, Orders: q.Orders})
		if err != nil {
			return nil, errors.Join(err, all.close())
		}
		add(it, func() (query.Result, bool) { return nextPacked(it, packs, q) })
	}
	return query.NaiveQueryApply(rest, query.ResultsFromIterator(q, query.Iterator{Next: all.next, Close: all.close})), nil
}

// nextPacked returns the next block in the pack index as a query result, with the block's size and data.
func nextPacked(it *pebbleQuery, packs *pack.Store, q query.Query) (query.Result, bool) {
	for {
		r, ok := it.next()
		if !ok || r.Error != nil {
			return r, ok
		}
		r.Size, r.Error = packs.SizeOf(r.Value)
		r.Value = nil
		if r.Error == nil && !q.KeysOnly {
			r.Value, r.Error = packs.Get(ds.RawKey(r.Key))
		}
		if !errors.Is(r.Error, ds.ErrNotFound) { // otherwise it was deleted meanwhile
			return r, true
		}
	}
}

// mergedQuery merges queries that have the same order. It is not safe for concurrent use.
type mergedQuery struct {
	parts     []*subQuery
	backwards bool
}

// subQuery is one input of a mergedQuery. If several have the same key, the last one wins.
type subQuery struct {
	next  func() (query.Result, bool)
	close func() error
	head  *query.Result // read but not yet returned
	ended bool
}

func (m *mergedQuery) next() (query.Result, bool) {
	var first *query.Result
	for _, p := range m.parts {
		if p.head == nil && !p.ended {
			r, ok := p.next()
			if !ok {
				p.ended = true
				continue
			}
			if r.Error != nil {
				return r, true
			}
			p.head = &r
		}
		if p.head != nil && (first == nil || p.head.Key == first.Key || (p.head.Key < first.Key) != m.backwards) {
			first = p.head
		}
	}
	if first == nil {
		return query.Result{}, false
	}
	for _, p := range m.parts {
		if p.head != nil && p.head.Key == first.Key {
			p.head = nil
		}
	}
	return *first, true
}

func (m *mergedQuery) close() error {
	var err error
	for _, p := range m.parts {
		err = errors.Join(err, p.close())
	}
	return err
}
