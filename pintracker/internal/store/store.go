package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/bloom"
	"github.com/holdfast-ipfs/holdfast/internal/storage/fencefs"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// The layout of the store. CIDs are in their bytes, so that all orders are the
// pinset's; times and numbers are big-endian.
//
//	l <lane> <due> CID  fresh pins that wait in a lane other than 0, as under q
//	m counts            number of records by status, 32 × uint64, then their tally
//	m index             the last index of the source that was looked at, uint64
//	m repository        the ID of the node's repository that the records speak of
//	m version           version of this layout, uint64
//	m walk              how far the slow scrub has got
//	q <class> <due> CID what waits, in the order in which it is taken
//	r CID               the record
//	s <status> CID      index by status
const (
	prefixLane   = 'l'
	prefixQueue  = 'q'
	prefixRecord = 'r'
	prefixStatus = 's'

	layoutVersion = 2 // 1 had no lanes: what waits in that of a former release stays there
	statusBits    = 32
)

var (
	keyCounts  = []byte("mcounts")
	keyIndex   = []byte("mindex")
	keyVersion = []byte("mversion")
)

// Store keeps the records. Anyone may read at any time. Writers take turns: who
// reads a record to write it keeps all others out until Batch.Commit returned,
// and so do Each, Queue.Peek and whoever uses Present.
//
// Nothing is synced to disk but by Sync. After a crash the store is a consistent
// prefix of what was written (Pebble replays its log in order, and each batch
// whole), so it may be behind. Being behind is harmless, because the diff at the
// start compares it with the pinset again, but for two things that no diff can
// see; Sync keeps those.
type Store struct {
	db     *pebble.DB
	bursts *pebbledb.Bursts // is told of new records

	// disk knows the first write that failed, after which nothing more is
	// written and every change is refused.
	disk *fencefs.Fence

	old atomic.Bool // see OldLayout

	life   sync.RWMutex // held for reading while db is used
	closed bool

	syncing sync.Mutex
	synced  int64 // all that was written up to this tick is on disk; guarded by syncing

	placed [record.ClassCount]lanes // where places were given since the queue was read; for writers

	// Present is which CIDs have a record. Whoever reads all records fills it.
	Present bloom.Set

	counting sync.Mutex
	counts   [statusBits]uint64
	tally    record.Tally
	index    uint64
}

// Open opens the store. One that is damaged begins anew: everything is queued
// again then, and found where it is.
func Open(fs vfs.FS, dir string, cacheBytes int64, logger *slog.Logger) (*Store, error) {
	open := func() (*Store, error) { return openDatabase(fs, dir, cacheBytes, logger) }
	s, err := open()
	if errors.Is(err, pebbledb.ErrDamaged) {
		s, err = open() // what was wrong on the way is right the next time
	}
	remains := dir + ".damaged"
	if errors.Is(err, pebbledb.ErrDamaged) {
		logger.Error("the record of how far this peer got with each pin is damaged, and begins anew: every pin is looked at again, and is called pinned once it was; look at the disk", "folder", dir, "err", err)
		// First another name: half a folder is none that could be opened.
		if failed := errors.Join(fs.RemoveAll(remains), fs.Rename(dir, remains), atomicfile.SyncDir(fs, fs.PathDir(dir))); failed != nil {
			return nil, errors.Join(err, failed)
		}
		s, err = open()
	}
	_ = fs.RemoveAll(remains) // best effort; a later start does it
	return s, err
}

func openDatabase(fs vfs.FS, dir string, cacheBytes int64, logger *slog.Logger) (*Store, error) {
	if err := pebbledb.CheckList(fs, dir); err != nil {
		return nil, err
	}
	// Pebble takes what its memtables need, two of them as a rule, out of the cache.
	cache := pebble.NewCache(cacheBytes + 2*pebbledb.MemTableBytes)
	defer cache.Unref()
	bursts := pebbledb.NewBursts()
	db, disk, err := pebbledb.Open(dir, pebbledb.Config{FS: fs, Name: "status", Cache: cache, Format: pebble.FormatNewest, Logger: logger, Bursts: bursts})
	if err != nil {
		return nil, err
	}
	s := &Store{db: db, disk: disk, bursts: bursts}
	if err := errors.Join(s.load(), disk.Err()); err != nil {
		return nil, errors.Join(pebbledb.Damage(err), db.Close())
	}
	return s, nil
}

// load reads the counters, or writes the version of a new store.
func (s *Store) load() error {
	version, err := s.number(keyVersion)
	if err != nil {
		return err
	}
	if version > layoutVersion {
		return api.Errorf(api.CodeInvalid, "the status store has layout %d; this release knows %d: use a newer release", version, layoutVersion)
	}
	if version == 0 {
		if err := s.writeVersion(); err != nil {
			return err
		}
	}
	s.old.Store(version > 0 && version < layoutVersion)
	if s.index, err = s.number(keyIndex); err != nil {
		return err
	}
	data, closer, err := s.db.Get(keyCounts)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read counters: %w", err)
	}
	for i := 0; i < statusBits && len(data) >= 8*(i+1); i++ {
		s.counts[i] = binary.BigEndian.Uint64(data[8*i:])
	}
	whole := len(data) >= 8*(statusBits+len(s.tally))
	for i := 0; i < len(s.tally) && whole; i++ {
		s.tally[i] = binary.BigEndian.Uint64(data[8*(statusBits+i):])
	}
	if err := closer.Close(); err != nil || whole {
		return err
	}
	return s.recount()
}

// recount makes the tally of the records of a release that had none, or another.
func (s *Store) recount() (err error) {
	it, err := s.scan([]byte{prefixRecord}, nil, false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	for ok := it.First(); ok; ok = it.Next() {
		rec, err := record.Decode(it.Value())
		if err != nil {
			return err
		}
		for i, n := range rec.Tally() {
			s.tally[i] += n
		}
	}
	return it.Error()
}

func (s *Store) number(key []byte) (uint64, error) {
	data, closer, err := s.db.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("read %q: %w", key, err)
	}
	if len(data) != 8 {
		return 0, errors.Join(fmt.Errorf("read %q: %d bytes instead of 8", key, len(data)), closer.Close())
	}
	return binary.BigEndian.Uint64(data), closer.Close()
}

// use lets f read or write the database unless it is closed.
func (s *Store) use(f func() error) error {
	s.life.RLock()
	defer s.life.RUnlock()
	if s.closed {
		return api.Errorf(api.CodeUnavailable, "the pin tracker is shut down")
	}
	return f()
}

// change is use for what writes: it fails when this write or one before did not
// reach the disk.
func (s *Store) change(f func() error) error {
	return s.use(func() error {
		if err := s.disk.Err(); err != nil {
			return err
		}
		err := f()
		if failed := s.disk.Err(); failed != nil {
			return failed // the reason of err, if there is one
		}
		return err
	})
}

// Close closes it; whoever uses it afterwards gets an error with code unavailable.
func (s *Store) Close() error {
	s.life.Lock()
	defer s.life.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	if err := s.db.Close(); err != nil {
		return fmt.Errorf("close status store: %w", err)
	}
	return nil
}

// Count is how many records match the filter; StatusUndefined counts all.
func (s *Store) Count(filter api.TrackerStatus) (n uint64) {
	s.counting.Lock()
	defer s.counting.Unlock()
	for i, count := range s.counts {
		if filter == api.StatusUndefined || filter&(1<<i) != 0 {
			n += count
		}
	}
	return n
}

// Tally is what is counted over all records.
func (s *Store) Tally() record.Tally {
	s.counting.Lock()
	defer s.counting.Unlock()
	return s.tally
}

// Index is the last index of the pinset that was looked at.
func (s *Store) Index() uint64 {
	s.counting.Lock()
	defer s.counting.Unlock()
	return s.index
}

// Get reads the record of a CID, which is given by its bytes.
func (s *Store) Get(key string) (rec record.Record, known bool, err error) {
	err = s.use(func() error {
		rec, known, err = s.read(key)
		return err
	})
	return rec, known, err
}

// read is Get for those who use the database already.
func (s *Store) read(key string) (record.Record, bool, error) {
	data, closer, err := s.db.Get(append([]byte{prefixRecord}, key...))
	if errors.Is(err, pebble.ErrNotFound) {
		return record.Record{}, false, nil
	}
	if err != nil {
		return record.Record{}, false, fmt.Errorf("read status record: %w", err)
	}
	rec, err := record.Decode(data)
	return rec, err == nil, errors.Join(err, closer.Close())
}

// iterateFrom is the number of records from which an iterator is worth its
// making.
const iterateFrom = 32

// Each calls fn with the records of CIDs, which are in order.
func (s *Store) Each(cids []cid.Cid, fn func(i int, rec record.Record, known bool) error) error {
	may := make([]bool, len(cids))
	n := 0
	for i, c := range cids {
		if may[i] = s.Present.May(c.KeyString()); may[i] {
			n++
		}
	}
	lookUp := func(read func(string) (record.Record, bool, error)) (err error) {
		for i, c := range cids {
			var rec record.Record
			known := false
			if may[i] {
				rec, known, err = read(c.KeyString())
			}
			if err == nil {
				err = fn(i, rec, known)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	return s.use(func() error {
		if n < iterateFrom {
			return lookUp(s.read)
		}
		it, err := s.db.NewIter(&pebble.IterOptions{UseL6Filters: true})
		if err != nil {
			return fmt.Errorf("read status records: %w", err)
		}
		err = lookUp(func(c string) (record.Record, bool, error) { return s.seek(it, c) })
		return errors.Join(err, it.Close())
	})
}

// seek is read for those who have an iterator, and read in order.
func (s *Store) seek(it *pebble.Iterator, c string) (record.Record, bool, error) {
	key := append([]byte{prefixRecord}, c...)
	if !it.SeekPrefixGE(key) || !bytes.Equal(it.Key(), key) {
		return record.Record{}, false, it.Error()
	}
	data, err := it.ValueAndErr()
	if err != nil {
		return record.Record{}, false, fmt.Errorf("read status record: %w", err)
	}
	rec, err := record.Decode(data)
	return rec, err == nil, err
}

// Sync returns when all that was written up to a tick is on disk. It comes
// before every call that changes the node's pins, for the tick at which the
// records concerned were queued, and keeps these invariants through crashes:
//
//   - A record that says pinned speaks of a pin that the node has. It is
//     written after Node.Pin returned, and the node loses a pin only behind a
//     Sync. Without it, pinned, unpinned (that record lost in the crash) and
//     pinned again would look like pinned all along.
//   - Each pin that this tracker made has a record. Without it, pinned (that
//     record lost) and removed from the pinset would leave a pin in the node
//     that nobody ever takes away.
//
// One sync covers all that is queued by then, so a backlog costs next to none.
// last returns the present tick, behind which nothing is still being written.
func (s *Store) Sync(tick int64, last func() int64) error {
	s.syncing.Lock()
	defer s.syncing.Unlock()
	if tick <= s.synced {
		return nil
	}
	now := last()
	err := s.change(func() error { return s.db.LogData(nil, pebble.Sync) })
	if err != nil {
		return fmt.Errorf("sync status store: %w", err)
	}
	s.synced = now
	return nil
}
