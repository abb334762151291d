package blockrepo

import (
	"bytes"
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

// pebbleStore is the datastore on Pebble. It reads by itself, since the one of
// go-ds-pebble takes failed reads for data: Pebble reads a separated value when
// it is asked for, gives an empty one where that fails, and tells of the error
// at the closing only, which go-ds-pebble does not look at; and a query of its
// that meets an error ends as if there was nothing more. It can also give back
// the space of what was deleted.
type pebbleStore struct {
	*pebbleds.Datastore
	gone *atomic.Bool // a file of values is; none is rewritten then
	room roomFS

	shut   chan struct{} // closed when the database is, by
	once   sync.Once
	mu     sync.Mutex
	closed bool
	open   map[*pebbleQuery]struct{} // Pebble must not close below an iterator
}

func newPebbleStore(store *pebbleds.Datastore, gone *atomic.Bool) *pebbleStore {
	return &pebbleStore{Datastore: store, gone: gone, shut: make(chan struct{}), open: map[*pebbleQuery]struct{}{}}
}

// DiskUsage is what the store takes on the disk, in bytes.
func (s *pebbleStore) DiskUsage(context.Context) (uint64, error) { return pebbledb.Bytes(s.DB), nil }

// Get reads a value.
func (s *pebbleStore) Get(_ context.Context, key ds.Key) ([]byte, error) {
	if s.gone.Load() {
		return s.getCarefully(key)
	}
	value, err := s.get(key)
	if errors.Is(err, errFileGone) {
		s.gone.Store(true)
	}
	return value, err
}

func (s *pebbleStore) get(key ds.Key) (out []byte, err error) {
	defer recoverFileGone(&err)
	value, closer, err := s.DB.Get(key.Bytes())
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, ds.ErrNotFound
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	// The value must be copied before the closing, which tells whether it was read.
	out = append([]byte{}, value...)
	if err := closer.Close(); err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	return out, nil
}

// getCarefully is get where reading may panic: what it opens, it closes then too.
func (s *pebbleStore) getCarefully(key ds.Key) ([]byte, error) {
	iter, err := s.DB.NewIter(bounds(key))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	var value []byte
	there := iter.SeekPrefixGE(key.Bytes())
	if there {
		if value, err = valueOf(iter); err == nil {
			value = append([]byte{}, value...)
		}
	}
	if err = errors.Join(err, iter.Close()); err != nil {
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	if !there {
		return nil, ds.ErrNotFound
	}
	return value, nil
}

// errFileGone says that the file which holds a value is not there any more.
var errFileGone = fmt.Errorf("a file of the database is gone: %w", syscall.EIO)

// recoverFileGone makes an error of the panic in which Pebble v2.1.6 ends where
// a file of separated values was gone already when the database was opened. It
// has no lock at that moment.
func recoverFileGone(err *error) {
	r := recover()
	if r == nil {
		return
	}
	if !strings.Contains(fmt.Sprint(r), "unknown metadata type") {
		panic(r)
	}
	*err = errFileGone
}

// valueOf is the value that an iterator is at.
func valueOf(iter *pebble.Iterator) (value []byte, err error) {
	defer recoverFileGone(&err)
	return iter.ValueAndErr()
}

// bounds make an iterator one of a single key.
func bounds(key ds.Key) *pebble.IterOptions {
	raw := key.Bytes()
	return &pebble.IterOptions{LowerBound: raw, UpperBound: append(raw[:len(raw):len(raw)], 0), UseL6Filters: true}
}

// GetSize tells a value's length, without reading it where it is kept apart. An iterator looks
// into all tables that could have the key. Where one of them is damaged there, the value may
// have been written anew since, and Get finds that, because it begins with the newest.
func (s *pebbleStore) GetSize(ctx context.Context, key ds.Key) (size int, err error) {
	size, err = s.sizeOf(key)
	if err == nil || errors.Is(err, ds.ErrNotFound) || !pebble.IsCorruptionError(err) { // the last takes its time
		return size, err
	}
	value, err := s.Get(ctx, key)
	if err != nil {
		return -1, err
	}
	return len(value), nil
}

func (s *pebbleStore) sizeOf(key ds.Key) (size int, err error) {
	iter, err := s.DB.NewIter(bounds(key))
	if err != nil {
		return -1, fmt.Errorf("look for %s: %w", key, err)
	}
	there := iter.SeekPrefixGE(key.Bytes())
	if there {
		value := iter.LazyValue()
		size = value.Len()
	}
	if err := iter.Close(); err != nil {
		return -1, fmt.Errorf("look for %s: %w", key, err)
	}
	if !there {
		return -1, ds.ErrNotFound
	}
	return size, nil
}

// Has says whether a key has a value, as GetSize does.
func (s *pebbleStore) Has(ctx context.Context, key ds.Key) (bool, error) {
	_, err := s.GetSize(ctx, key)
	if errors.Is(err, ds.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// Query finds what lies under a prefix, in the order of the keys unless asked
// otherwise. A query that cannot read on ends with an error.
func (s *pebbleStore) Query(_ context.Context, q query.Query) (query.Results, error) {
	it, rest, err := s.begin("", q)
	if err != nil {
		return nil, err
	}
	return query.NaiveQueryApply(rest, query.ResultsFromIterator(q, query.Iterator{Next: it.next, Close: it.close})), nil
}

// begin starts a query of what lies under its prefix, below another one that its keys
// do not show; rest is what Pebble cannot do of it.
func (s *pebbleStore) begin(below string, q query.Query) (it *pebbleQuery, rest query.Query, err error) {
	prefix := below + ds.NewKey(q.Prefix).String()
	if !strings.HasSuffix(prefix, "/") {
		prefix += "/"
	}
	under := &pebble.IterOptions{LowerBound: []byte(prefix), UpperBound: append([]byte(prefix[:len(prefix)-1]), '/'+1)}
	it = &pebbleQuery{store: s, below: len(below), keysOnly: q.KeysOnly, sizes: q.ReturnsSizes}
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

// Close ends what queries are left, and closes the database. On a full disk Pebble would
// wait until its last table fits. It is left to the end of the process then: what the
// table would have is in the log, or was acknowledged to nobody.
func (s *pebbleStore) Close() error {
	s.mu.Lock()
	s.closed = true
	var left []*pebbleQuery
	for it := range s.open {
		left = append(left, it)
	}
	s.mu.Unlock()
	for _, it := range left {
		_ = it.end(errStoreClosed) // the query's next step tells
	}
	return s.room.unlessFull(func() error {
		defer s.once.Do(func() { close(s.shut) })
		return s.Datastore.Close()
	})
}

var errStoreClosed = errors.New("the datastore is closed")

// TableError says that a part of a table cannot be read. It is in the way of all that goes
// through the whole table, also when each block in it was written anew.
type TableError struct{ err error }

// Error leaves out what Pebble adds for programs, behind the first line.
func (e *TableError) Error() string {
	text, _, _ := strings.Cut(e.err.Error(), "\n")
	return text
}

func (e *TableError) Unwrap() error { return e.err }

// ofTable makes an error one of a table, where it is.
func ofTable(err error) error {
	if pebble.IsCorruptionError(err) || errors.Is(err, syscall.EIO) {
		return &TableError{err}
	}
	return err
}

// pebbleQuery is a query at work.
type pebbleQuery struct {
	store           *pebbleStore
	below           int // bytes of the keys that are not shown
	backwards       bool
	keysOnly, sizes bool

	mu      sync.Mutex
	iter    *pebble.Iterator // nil: it has ended
	started bool
	failed  error // is told once
}

func (it *pebbleQuery) next() (query.Result, bool) {
	it.mu.Lock()
	defer it.mu.Unlock()
	if it.iter == nil || !it.advance() {
		return it.last()
	}
	entry := query.Entry{Key: string(it.iter.Key()[it.below:])}
	if !it.keysOnly || it.sizes {
		value, err := valueOf(it.iter)
		if err != nil {
			it.failed = err
			return it.last()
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

// last ends the query: with its error, the first time, if it failed.
func (it *pebbleQuery) last() (query.Result, bool) {
	if err := it.finish(); it.failed == nil {
		it.failed = err
	}
	if err := it.failed; err != nil {
		it.failed = nil
		return query.Result{Error: fmt.Errorf("query: %w", ofTable(err))}, true
	}
	return query.Result{}, false
}

// finish closes the iterator, which tells of an error that ended it.
func (it *pebbleQuery) finish() error {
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

// end closes the query before its end; its next step tells why.
func (it *pebbleQuery) end(why error) error {
	it.mu.Lock()
	defer it.mu.Unlock()
	if it.iter == nil {
		return nil
	}
	it.failed = why
	return it.finish()
}

func (it *pebbleQuery) close() error { return it.end(nil) }

// wasteful says whether a twentieth of the database or more is known to be garbage: a process
// may have ended between deleting and giving the space back, or deleted little often. Pebble
// knows it of tables, and some moments after it was opened.
func (s *pebbleStore) wasteful() bool {
	return s.DB.Metrics().Table.Garbage.PointDeletionsBytesEstimate >= max(1, pebbledb.Bytes(s.DB)/20)
}

// CollectGarbage rewrites the tables, so that deleted keys and the files of their
// values go. Values of separatedBytes and more are not rewritten, which makes
// it cheap. A file of values of which some live on is rewritten later. The error is
// no_space when the disk has no room for the new tables.
func (s *pebbleStore) CollectGarbage(ctx context.Context) error {
	for _, prefix := range []string{"", pack.IndexPrefix} {
		err := s.room.whileRoom(ctx, func(ctx context.Context) error {
			return s.DB.Compact(ctx, []byte(prefix+"/"), []byte(prefix+"0"), false)
		})
		if err != nil {
			return fmt.Errorf("compact: %w", ofTable(err))
		}
	}
	return nil
}
