package blockrepo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	pebbleds "github.com/ipfs/go-ds-pebble"

	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// pebbleStore is a Pebble datastore that reports read errors and can reclaim space. It overrides
// the reads of go-ds-pebble, which returns an empty value if a blob read fails (Pebble reports that
// only on Close), and ends a failing query as if it were complete.
type pebbleStore struct {
	*pebbleds.Datastore
	blobMissing *atomic.Bool             // a blob file is missing, so none may be rewritten
	blobTarget  *atomic.Pointer[float64] // see lowerBlobGarbage
	reclaiming  chan struct{}            // held by reclaimBlocks, which sets blobTarget
	fs          diskFullFS
	suspects    *suspects

	cache     *pebbledb.Cache // may be nil; used under mu
	cacheSize int64           // bytes; 0 means defaultCacheSize
	lookups   atomic.Uint64   // with large, for countLookup
	large     atomic.Bool

	done   chan struct{} // closed, through once, when the database has closed
	once   sync.Once
	mu     sync.Mutex
	closed bool
	open   map[*pebbleQuery]struct{} // running queries, which must be ended before Pebble closes
}

func newPebbleStore(store *pebbleds.Datastore, blobMissing *atomic.Bool) *pebbleStore {
	return &pebbleStore{Datastore: store, blobMissing: blobMissing, reclaiming: make(chan struct{}, 1),
		done: make(chan struct{}), open: map[*pebbleQuery]struct{}{}}
}

// DiskUsage returns the size of the database in bytes.
func (s *pebbleStore) DiskUsage(context.Context) (uint64, error) { return pebbledb.Bytes(s.DB), nil }

func (s *pebbleStore) Get(_ context.Context, key ds.Key) ([]byte, error) {
	if s.blobMissing.Load() {
		return s.getWithIter(key)
	}
	value, err := s.get(key)
	if errors.Is(err, errBlobMissing) {
		s.blobMissing.Store(true)
	}
	return value, err
}

func (s *pebbleStore) get(key ds.Key) (out []byte, err error) {
	defer recoverMissingBlob(&err)
	s.countLookup()
	value, closer, err := s.DB.Get(key.Bytes())
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, ds.ErrNotFound
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	// Copy the value before Close, which reports whether the read succeeded.
	out = append([]byte{}, value...)
	if err := closer.Close(); err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	return out, nil
}

// getWithIter is get for a database with a missing blob file. It releases its resources even if the
// read panics.
func (s *pebbleStore) getWithIter(key ds.Key) ([]byte, error) {
	iter, err := s.DB.NewIter(s.singleKey(key))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	var value []byte
	found := iter.SeekPrefixGE(key.Bytes())
	if found {
		if value, err = valueOf(iter); err == nil {
			value = append([]byte{}, value...)
		}
	}
	if err = errors.Join(err, iter.Close()); err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	if !found {
		return nil, ds.ErrNotFound
	}
	return value, nil
}

// errBlobMissing means that the blob file holding a value no longer exists.
var errBlobMissing = fmt.Errorf("a blob file of the database is missing: %w", syscall.EIO)

// recoverMissingBlob converts to errBlobMissing the panic of Pebble v2.1.6 on reading a blob file
// that was missing when the database was opened. Pebble holds no lock at that point.
func recoverMissingBlob(err *error) {
	r := recover()
	if r == nil {
		return
	}
	if !strings.Contains(fmt.Sprint(r), "unknown metadata type") {
		panic(r)
	}
	*err = errBlobMissing
}

func valueOf(iter *pebble.Iterator) (value []byte, err error) {
	defer recoverMissingBlob(&err)
	return iter.ValueAndErr()
}

func (s *pebbleStore) singleKey(key ds.Key) *pebble.IterOptions {
	raw := key.Bytes()
	return &pebble.IterOptions{LowerBound: raw, UpperBound: append(raw[:len(raw):len(raw)], 0), UseL6Filters: s.filtersFit()}
}

// filtersFit reports whether the cache can keep the Bloom filters of the last level. A filter that is not
// cached is read in full for each lookup, which costs a hundred times the read that it may save.
func (s *pebbleStore) filtersFit() bool {
	s.countLookup()
	return !s.large.Load()
}

// countLookup occasionally adapts the use of the cache to the sizes of the tables and memtables.
func (s *pebbleStore) countLookup() {
	const (
		lookupsPerCheck = 1 << 14
		tablesPerCache  = 16 // filters are at most a fortieth of the tables
	)
	if s.lookups.Add(1)%lookupsPerCheck != 1 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	s.large.Store(s.DB.Metrics().Total().TablesSize > tablesPerCache*cmp.Or(s.cacheSize, defaultCacheSize))
	if s.cache != nil {
		s.cache.OffsetMemTables(s.DB)
	}
}

// GetSize returns a value's length without reading it from a blob file. Its iterator reads every
// table that might have the key, so after corruption it falls back to Get, which stops at the
// newest table and so finds a value that was rewritten since.
func (s *pebbleStore) GetSize(ctx context.Context, key ds.Key) (size int, err error) {
	size, err = s.sizeOf(key)
	if err == nil || errors.Is(err, ds.ErrNotFound) || !pebble.IsCorruptionError(err) { // IsCorruptionError is slow
		return size, err
	}
	value, err := s.Get(ctx, key)
	if err != nil {
		return -1, err
	}
	return len(value), nil
}

func (s *pebbleStore) sizeOf(key ds.Key) (size int, err error) {
	iter, err := s.DB.NewIter(s.singleKey(key))
	if err != nil {
		return -1, fmt.Errorf("look up %s: %w", key, err)
	}
	found := iter.SeekPrefixGE(key.Bytes())
	if found {
		value := iter.LazyValue()
		size = value.Len()
	}
	if err := iter.Close(); err != nil {
		return -1, fmt.Errorf("look up %s: %w", key, err)
	}
	if !found {
		return -1, ds.ErrNotFound
	}
	return size, nil
}

// Has implements ds.Datastore using GetSize.
func (s *pebbleStore) Has(ctx context.Context, key ds.Key) (bool, error) {
	_, err := s.GetSize(ctx, key)
	if errors.Is(err, ds.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// Query implements ds.Datastore. Results are in key order by default, and a read error ends them
// with that error.
func (s *pebbleStore) Query(_ context.Context, q query.Query) (query.Results, error) {
	it, rest, err := s.startQuery("", q)
	if err != nil {
		return nil, err
	}
	return query.NaiveQueryApply(rest, query.ResultsFromIterator(q, query.Iterator{Next: it.next, Close: it.close})), nil
}

// startQuery starts q within namespace, a key prefix that is removed from the results. rest is the
// part of q that the caller must apply.
func (s *pebbleStore) startQuery(namespace string, q query.Query) (it *pebbleQuery, rest query.Query, err error) {
	prefix := namespace + ds.NewKey(q.Prefix).String()
	if !strings.HasSuffix(prefix, "/") {
		prefix += "/"
	}
	under := &pebble.IterOptions{LowerBound: []byte(prefix), UpperBound: append([]byte(prefix[:len(prefix)-1]), '/'+1)}
	it = &pebbleQuery{store: s, namespaceLen: len(namespace), keysOnly: q.KeysOnly, sizes: q.ReturnsSizes}
	rest = q
	rest.Prefix = ""
	if len(q.Orders) == 1 {
		switch q.Orders[0].(type) {
		case query.OrderByKey, *query.OrderByKey:
			rest.Orders = nil
		case query.OrderByKeyDescending, *query.OrderByKeyDescending:
			it.backwards, rest.Orders = true, nil
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, rest, errStoreClosed
	}
	if it.iter, err = s.DB.NewIter(under); err != nil {
		return nil, rest, fmt.Errorf("query %s: %w", prefix, err)
	}
	s.open[it] = struct{}{}
	return it, rest, nil
}

// Close ends open queries and closes the database. On a full disk Pebble would wait until its last
// table fits, so Close stops waiting. That table's data is in the log or was never acknowledged.
func (s *pebbleStore) Close() error {
	s.mu.Lock()
	s.closed = true
	var left []*pebbleQuery
	for it := range s.open {
		left = append(left, it)
	}
	s.mu.Unlock()
	for _, it := range left {
		_ = it.abort(errStoreClosed) // the query's next result reports it
	}
	return s.fs.abandonIfFull(func() (err error) {
		defer s.once.Do(func() { close(s.done) })
		defer recoverOpenFile(&err)
		return s.Datastore.Close()
	})
}

// recoverOpenFile converts to an error Pebble's panic on closing with an iterator left open, such as by a
// read of a missing blob file. By then Pebble has closed its log and manifest, and released its lock.
func recoverOpenFile(err *error) {
	r := recover()
	if r == nil {
		return
	}
	if r != "element has outstanding references" {
		panic(r)
	}
	*err = errors.New("close the block database: a read has left one of its files open")
}

var errStoreClosed = errors.New("the datastore is closed")

// TableError reports that part of a table is unreadable. Scans and compactions of that table keep
// failing even after all its blocks were rewritten.
type TableError struct{ err error }

// Error returns only the first line of Pebble's error.
func (e *TableError) Error() string {
	text, _, _ := strings.Cut(e.err.Error(), "\n")
	return text
}

func (e *TableError) Unwrap() error { return e.err }

func asTableError(err error) error {
	if pebble.IsCorruptionError(err) || errors.Is(err, syscall.EIO) {
		return &TableError{err}
	}
	return err
}

type pebbleQuery struct {
	store           *pebbleStore
	namespaceLen    int // bytes to remove from the start of each key
	backwards       bool
	keysOnly, sizes bool

	mu      sync.Mutex
	iter    *pebble.Iterator // nil once the query has ended
	started bool
	err     error // error to return as the next result, once
}

func (it *pebbleQuery) next() (query.Result, bool) {
	it.mu.Lock()
	defer it.mu.Unlock()
	if it.iter == nil || !it.advance() {
		return it.finalResult()
	}
	entry := query.Entry{Key: string(it.iter.Key()[it.namespaceLen:])}
	if !it.keysOnly || it.sizes {
		value, err := valueOf(it.iter)
		if err != nil {
			it.err = err
			return it.finalResult()
		}
		entry.Size = len(value)
		if !it.keysOnly {
			entry.Value = bytes.Clone(value)
		}
	}
	return query.Result{Entry: entry}, true
}

func (it *pebbleQuery) advance() bool {
	first := !it.started
	it.started = true
	switch {
	case first && it.backwards:
		return it.iter.Last()
	case first:
		return it.iter.First()
	case it.backwards:
		return it.iter.Prev()
	default:
		return it.iter.Next()
	}
}

// finalResult ends the query and returns its error, if any, once.
func (it *pebbleQuery) finalResult() (query.Result, bool) {
	if err := it.closeIter(); it.err == nil {
		it.err = err
	}
	if err := it.err; err != nil {
		it.err = nil
		it.store.suspects.reportError(err)
		return query.Result{Error: fmt.Errorf("query the database: %w", asTableError(err))}, true
	}
	return query.Result{}, false
}

// closeIter closes the iterator and returns the error that stopped it, if any.
func (it *pebbleQuery) closeIter() error {
	if it.iter == nil {
		return nil
	}
	err := it.iter.Close()
	it.iter = nil
	it.store.mu.Lock()
	defer it.store.mu.Unlock()
	delete(it.store.open, it)
	return err
}

// abort ends the query early. Its next result is the error why, if that is not nil.
func (it *pebbleQuery) abort(why error) error {
	it.mu.Lock()
	defer it.mu.Unlock()
	if it.iter == nil {
		return nil
	}
	it.err = why
	return it.closeIter()
}

func (it *pebbleQuery) close() error { return it.abort(nil) }

// needsCompaction reports whether at least 5% of the database is known to be garbage, which happens
// if a process exited before compacting or after many small deletions. Pebble's estimate covers
// only tables and is available shortly after opening.
func (s *pebbleStore) needsCompaction() bool {
	return s.DB.Metrics().Table.Garbage.PointDeletionsBytesEstimate >= max(1, pebbledb.Bytes(s.DB)/20)
}

// CollectGarbage compacts the tables, dropping deleted keys and unreferenced blob files. It is
// cheap because values in blob files are not rewritten; Pebble rewrites partly used blob files
// later. The error code is no_space if the new tables do not fit.
func (s *pebbleStore) CollectGarbage(ctx context.Context) error {
	if err := s.compactPrefix(ctx, ""); err != nil {
		return err
	}
	return s.compactPrefix(ctx, pack.IndexPrefix)
}

func (s *pebbleStore) compactPrefix(ctx context.Context, prefix string) error {
	return s.compactRange(ctx, prefix+"/", prefix+"0")
}

func (s *pebbleStore) compactRange(ctx context.Context, from, to string) error {
	err := s.fs.cancelIfFull(ctx, func(ctx context.Context) error {
		return s.DB.Compact(ctx, []byte(from), []byte(to), false)
	})
	if err != nil {
		return fmt.Errorf("compact the database: %w", asTableError(err))
	}
	return nil
}
