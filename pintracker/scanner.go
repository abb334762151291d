package pintracker

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// recordScanner reads all records in order. It reads page by page, so that a long diff holds no
// iterator that would block compaction. A complete scan rebuilds the store's Bloom filter.
type recordScanner struct {
	reconciler *reconciler
	page       []store.Entry
	after      string
	ended      bool // no page follows
}

func (r *reconciler) scanRecords() *recordScanner {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.store.Present.Begin(r.store.Count(api.StatusUndefined))
	return &recordScanner{reconciler: r}
}

// peek returns the next record without consuming it, or nil after the last.
func (s *recordScanner) peek() (*store.Entry, error) {
	if len(s.page) == 0 && !s.ended {
		if err := s.readPage(); err != nil {
			return nil, err
		}
	}
	if len(s.page) == 0 {
		return nil, nil
	}
	return &s.page[0], nil
}

func (s *recordScanner) readPage() error {
	r := s.reconciler
	page, err := r.store.Page(api.StatusUndefined, s.after, store.PageSize)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range page {
		r.store.Present.Add(e.Cid)
		s.after = e.Cid
	}
	if s.page, s.ended = page, len(page) == 0; s.ended {
		r.store.Present.Complete()
	}
	return nil
}

// eachBefore consumes the records before key, or all remaining records if key is empty, and calls
// fn for each. It stops early if ctx is cancelled.
func (s *recordScanner) eachBefore(ctx context.Context, key string, fn func(key string) error) error {
	for ctx.Err() == nil {
		e, err := s.peek()
		if err != nil || e == nil || key != "" && e.Cid >= key {
			return err
		}
		s.page = s.page[1:]
		if err := fn(e.Cid); err != nil {
			return err
		}
	}
	return nil
}

// take consumes and returns the next record if it is that of key.
func (s *recordScanner) take(key string) (rec record.Record, known bool, err error) {
	e, err := s.peek()
	if err != nil || e == nil || e.Cid != key {
		return record.Record{}, false, err
	}
	s.page = s.page[1:]
	return e.Rec, true, nil
}
