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

func (l *reconciler) scanRecords() *recordScanner {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.store.Present.Begin(l.store.Count(api.StatusUndefined))
	return &recordScanner{reconciler: l}
}

// peek returns the next record without consuming it, or nil after the last.
func (r *recordScanner) peek() (*store.Entry, error) {
	if len(r.page) == 0 && !r.ended {
		if err := r.readPage(); err != nil {
			return nil, err
		}
	}
	if len(r.page) == 0 {
		return nil, nil
	}
	return &r.page[0], nil
}

func (r *recordScanner) readPage() error {
	l := r.reconciler
	page, err := l.store.Page(api.StatusUndefined, r.after, store.PageSize)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range page {
		l.store.Present.Add(e.Cid)
		r.after = e.Cid
	}
	if r.page, r.ended = page, len(page) == 0; r.ended {
		l.store.Present.Complete()
	}
	return nil
}

// eachBefore consumes the records before key, or all remaining records if key is empty, and calls
// fn for each. It stops early if ctx is cancelled.
func (r *recordScanner) eachBefore(ctx context.Context, key string, fn func(key string) error) error {
	for ctx.Err() == nil {
		e, err := r.peek()
		if err != nil || e == nil || key != "" && e.Cid >= key {
			return err
		}
		r.page = r.page[1:]
		if err := fn(e.Cid); err != nil {
			return err
		}
	}
	return nil
}

// take consumes and returns the next record if it is that of key.
func (r *recordScanner) take(key string) (rec record.Record, known bool, err error) {
	e, err := r.peek()
	if err != nil || e == nil || e.Cid != key {
		return record.Record{}, false, err
	}
	r.page = r.page[1:]
	return e.Rec, true, nil
}
