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
	"github.com/holdfast-ipfs/holdfast/internal/storage/zerofill"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// Key layout. CIDs are binary, so that they sort as in the pinset. Times and numbers are big-endian.
//
//	C <lane> <due> CID  queue of the class C-'A', for lanes other than 0; since command version 10
//	l <lane> <due> CID  queue of fresh pins, for lanes other than 0
//	m counts            record counts by status (32 × uint64), then the tally
//	m index             last reconciled pinset index, uint64
//	m repository        ID of the repository that the records describe
//	m strays            ID of the repository that was scanned for orphan pins
//	m version           layout version, uint64
//	m walk              progress of the full scrub
//	q <class> <due> CID queues, in dequeue order
//	r CID               record
//	s <status> CID      index by status
const (
	prefixClass  = 'A'
	prefixLane   = 'l'
	prefixQueue  = 'q'
	prefixRecord = 'r'
	prefixStatus = 's'

	layoutVersion = 2 // version 1 had no lanes; its items stay in lane 0
	statusBits    = 32
)

var (
	keyCounts  = []byte("mcounts")
	keyIndex   = []byte("mindex")
	keyVersion = []byte("mversion")
)

// Store holds the status records. Reads are safe for concurrent use. The caller must serialize
// writers with its own lock, held from reading a record until Batch.Commit returns. Each,
// Queue.Peek and Present need that lock too.
//
// Batches are not synced. After a crash the store holds a consistent prefix of them, and the diff
// at startup reconciles it with the pinset again. Sync covers the two cases that a diff cannot detect.
type Store struct {
	db     *pebble.DB
	bursts *pebbledb.Bursts // notified of new records
	cache  *pebbledb.Cache  // resized by the writer; valid while db is open

	cacheBytes int64 // the largest size of cache

	// disk remembers the first failed write, after which every change is refused.
	disk *fencefs.Fence

	oldLayout atomic.Bool // the store still has layout version 1

	closeMu sync.RWMutex // read-locked while db is in use
	closed  bool

	syncMu sync.Mutex
	synced int64 // all writes up to this tick are on disk; guarded by syncMu

	dirtyLanes [record.ClassCount]laneSet // lanes that gained items since they were last read; needs the writer's lock

	// Present is a Bloom filter of the CIDs that have a record. The caller fills it by scanning all records.
	Present bloom.Set

	countsMu sync.Mutex
	counts   [statusBits]uint64
	tally    record.Tally
	index    uint64
}

// Open opens the store in dir. It replaces a corrupt store with an empty one; the tracker then
// requeues every pin and finds its blocks locally.
func Open(fs vfs.FS, dir string, cacheBytes int64, logger *slog.Logger) (*Store, error) {
	open := func() (*Store, error) { return openDatabase(fs, dir, cacheBytes, logger) }
	s, err := open()
	if errors.Is(err, pebbledb.ErrDamaged) {
		s, err = open() // the read error may have been transient
	}
	corruptDir := dir + ".damaged"
	if errors.Is(err, pebbledb.ErrDamaged) {
		logger.Error("pin status store is corrupt and will be rebuilt; "+
			"each pin is reported as pinned again once it has been verified; check the disk", "folder", dir, "err", err)
		// Rename first: a half-deleted directory could not be opened.
		if failed := errors.Join(fs.RemoveAll(corruptDir), fs.Rename(dir, corruptDir), atomicfile.SyncDir(fs, fs.PathDir(dir))); failed != nil {
			return nil, errors.Join(err, failed)
		}
		s, err = open()
	}
	_ = fs.RemoveAll(corruptDir) // best effort; the next start tries again
	return s, err
}

// memTableBytes is half that of the pinset, because a pin takes less than half as much here.
const memTableBytes = pebbledb.MemTableBytes / 2

func openDatabase(fs vfs.FS, dir string, cacheBytes int64, logger *slog.Logger) (*Store, error) {
	if err := pebbledb.CheckManifest(fs, dir); err != nil {
		return nil, err
	}
	cache := pebbledb.NewCache(cacheBytes/2, cacheBytes, memTableBytes)
	defer cache.Unref()
	bursts := pebbledb.NewBursts()
	db, disk, err := pebbledb.Open(dir, pebbledb.Config{FS: zerofill.PebbleLogs(fs), Name: "status", Cache: cache.Cache, Format: pebble.FormatNewest,
		Logger: logger, Bursts: bursts, Tune: func(o *pebble.Options) { o.MemTableSize = memTableBytes }})
	if err != nil {
		return nil, err
	}
	s := &Store{db: db, disk: disk, bursts: bursts, cache: cache, cacheBytes: cacheBytes}
	if err := errors.Join(s.load(), disk.Err()); err != nil {
		return nil, errors.Join(pebbledb.MarkCorrupt(err), db.Close())
	}
	s.fitCache(s.counts)
	return s, nil
}

// fitCache sizes the block cache for the records, given their number by status.
func (s *Store) fitCache(counts [statusBits]uint64) {
	var records uint64
	for _, n := range counts {
		records += n
	}
	s.cache.Fit(records)
	s.cache.OffsetMemTables(s.db)
}

// load checks the layout version, writing it in a new store, and reads the counters.
func (s *Store) load() error {
	version, err := s.readUint64(keyVersion)
	if err != nil {
		return err
	}
	if version > layoutVersion {
		return api.Errorf(api.CodeInvalid,
			"the status store has layout version %d, but this release supports up to %d: use a newer release", version, layoutVersion)
	}
	if version == 0 {
		if err := s.writeVersion(); err != nil {
			return err
		}
	}
	s.oldLayout.Store(version > 0 && version < layoutVersion)
	if s.index, err = s.readUint64(keyIndex); err != nil {
		return err
	}
	data, err := s.get(keyCounts)
	if err != nil || data == nil {
		return err
	}
	for i := 0; i < statusBits && len(data) >= 8*(i+1); i++ {
		s.counts[i] = binary.BigEndian.Uint64(data[8*i:])
	}
	if len(data) < 8*(statusBits+len(s.tally)) {
		return s.recount()
	}
	for i := range s.tally {
		s.tally[i] = binary.BigEndian.Uint64(data[8*(statusBits+i):])
	}
	return nil
}

// recount recomputes the totals (Tally) from all records, for a store written by an earlier release
// that kept fewer or none.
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

func (s *Store) readUint64(key []byte) (uint64, error) {
	data, err := s.get(key)
	if err != nil || data == nil {
		return 0, err
	}
	if len(data) != 8 {
		return 0, fmt.Errorf("key %q of the status store has %d bytes instead of 8", key, len(data))
	}
	return binary.BigEndian.Uint64(data), nil
}

// withDB calls f unless the store is closed, and blocks Close meanwhile.
func (s *Store) withDB(f func() error) error {
	s.closeMu.RLock()
	defer s.closeMu.RUnlock()
	if s.closed {
		return api.Errorf(api.CodeUnavailable, "the pin tracker is shut down")
	}
	return f()
}

// write is withDB for writes. It fails if this or an earlier write did not reach the disk.
func (s *Store) write(f func() error) error {
	return s.withDB(func() error {
		if err := s.disk.Err(); err != nil {
			return err
		}
		err := f()
		if failed := s.disk.Err(); failed != nil {
			return failed // the root cause of err, if any
		}
		return err
	})
}

// Close closes the store. Later calls fail with api.CodeUnavailable.
func (s *Store) Close() error {
	s.closeMu.Lock()
	defer s.closeMu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	if err := s.db.Close(); err != nil {
		return fmt.Errorf("close status store: %w", err)
	}
	return nil
}

// Count returns the number of records that match filter. StatusUndefined matches all.
func (s *Store) Count(filter api.TrackerStatus) (n uint64) {
	s.countsMu.Lock()
	defer s.countsMu.Unlock()
	for i, count := range s.counts {
		if filter == api.StatusUndefined || filter&(1<<i) != 0 {
			n += count
		}
	}
	return n
}

// Tally returns the totals over all records.
func (s *Store) Tally() record.Tally {
	s.countsMu.Lock()
	defer s.countsMu.Unlock()
	return s.tally
}

// Index returns the Raft log index of the latest pinset change that the records reflect.
func (s *Store) Index() uint64 {
	s.countsMu.Lock()
	defer s.countsMu.Unlock()
	return s.index
}

// Get returns the record of a binary CID.
func (s *Store) Get(key string) (rec record.Record, known bool, err error) {
	err = s.withDB(func() error {
		rec, known, err = s.read(key)
		return err
	})
	return rec, known, err
}

// read is Get for callers inside withDB.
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

// minKeysForIterator is the number of lookups from which one iterator is cheaper than single reads.
const minKeysForIterator = 32

// Each calls fn with the record of each of cids, which must be sorted.
func (s *Store) Each(cids []cid.Cid, fn func(i int, rec record.Record, known bool) error) error {
	allowed := make([]bool, len(cids))
	n := 0
	for i, c := range cids {
		if allowed[i] = s.Present.May(c.KeyString()); allowed[i] {
			n++
		}
	}
	lookUp := func(read func(string) (record.Record, bool, error)) (err error) {
		for i, c := range cids {
			var rec record.Record
			known := false
			if allowed[i] {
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
	return s.withDB(func() error {
		if n < minKeysForIterator {
			return lookUp(s.read)
		}
		it, err := s.db.NewIter(pebbledb.LookupOptions(s.Count(api.StatusUndefined), s.cacheBytes))
		if err != nil {
			return fmt.Errorf("read status records: %w", err)
		}
		err = lookUp(func(c string) (record.Record, bool, error) { return s.seek(it, c) })
		return errors.Join(err, it.Close())
	})
}

// seek is like read but uses an iterator. Keys must be sought in order.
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

// Sync makes all writes up to tick durable. The tracker calls it before each change to the node's
// pins, with the tick at which the affected records were queued. That preserves two invariants
// across crashes:
//
//   - A pinned record refers to a pin that the node has. Otherwise, if the record of an unpin were
//     lost and the CID pinned again, it would look pinned all along.
//   - Every pin that the tracker made has a record. Otherwise, if the record were lost and the pin
//     removed from the pinset, the node would keep the pin forever.
//
// One sync covers everything written so far, so a backlog needs few. last must return a tick up to
// which all writes are committed.
func (s *Store) Sync(tick int64, last func() int64) error {
	s.syncMu.Lock()
	defer s.syncMu.Unlock()
	if tick <= s.synced {
		return nil
	}
	now := last()
	err := s.write(func() error { return s.db.LogData(nil, pebble.Sync) })
	if err != nil {
		return fmt.Errorf("sync status store: %w", err)
	}
	s.synced = now
	return nil
}

// OldLayout reports whether the store still has layout 1, which the first release can open. Such a
// store must have no record in a lane other than 0.
func (s *Store) OldLayout() bool { return s.oldLayout.Load() }

// Upgrade moves the store to the current layout. The version is on disk before OldLayout turns
// false, and so before the first write that the first release would not find.
func (s *Store) Upgrade() error {
	if !s.oldLayout.Load() {
		return nil
	}
	if err := s.write(s.writeVersion); err != nil {
		return err
	}
	s.oldLayout.Store(false)
	return nil
}

func (s *Store) writeVersion() error {
	if err := s.db.Set(keyVersion, binary.BigEndian.AppendUint64(nil, layoutVersion), pebble.Sync); err != nil {
		return fmt.Errorf("write the layout version of the status store: %w", err)
	}
	return nil
}
