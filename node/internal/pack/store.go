package pack

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

const (
	// FileBytes is the default size at which a pack is finished. Compacting a pack needs this much free
	// space, even on a nearly full disk.
	FileBytes = 64 << 20
	// maxPendingBlocks is the number of unsynced blocks, at about 200 bytes of memory each, at which a
	// write syncs automatically.
	maxPendingBlocks = 1 << 14
	// IndexPrefix precedes the block key in index keys. On its own it is the key that marks the index
	// as built. Datastore queries never see these keys, because theirs start with a slash.
	IndexPrefix = "packed"
)

// Store is the set of packs of a repository. A block is indexed only once its data is durable, so
// the index can be written without a sync: any entry that survives a crash is valid, and so is any
// later write to the same database.
type Store struct {
	disks     *diskset.Set
	index     *pebble.DB
	fileBytes int64 // size at which a pack is finished; see FileBytes
	attached
	stamps

	appendMu  sync.Mutex // held while writing to an active file
	appenders [maxAppenders]appender
	buffer    []byte   // reused by writeSections
	cached    []uint64 // the newest finished packs, which may stay in the page cache; see cachedFiles

	locationMu sync.Mutex // held while block locations change, in the index or in pending

	SyncTimer SyncTimer

	mu       sync.RWMutex          // held briefly, because every read takes it
	pending  map[ds.Key]location   // blocks not indexed yet
	unsynced []*file               // open files, oldest first
	sealed   map[uint64]sealedFile // finished and synced files
	volumes  []*diskset.Volume     // those that the files are on; see dropFenced
	dropped  []ds.Key              // pending blocks that were lost with their disk, until TakeDropped
	unparsed map[uint64]bool       // packs that may hold unindexed blocks; see unparsedPrefix

	syncLock chan struct{} // held while syncing; a channel so that waiting can be cancelled
	// closed is set with both syncLock and appendMu held.
	closed bool

	compactLock chan struct{} // held during CollectGarbage
	indexScans  atomic.Int64
	foundCopies atomic.Bool // see TakeFoundCopies
}

// sealedFile is a pack that is finished and synced.
type sealedFile struct {
	on   *diskset.Volume
	size int64
}

// Change writes a block, or deletes it if Data is nil.
type Change struct {
	Key  ds.Key
	Data []byte
}

// SizeOf returns the block size in an index value, or ds.ErrNotFound if its file is missing.
func (s *Store) SizeOf(value []byte) (int, error) {
	at, err := decodeLocation(value)
	if err == nil && !s.exists(at.file) {
		err = ds.ErrNotFound
	}
	return at.size, err
}

func indexKey(block ds.Key) []byte { return append([]byte(IndexPrefix), block.String()...) }

// Open opens the packs on the disks, whose own directory must exist, and closes the disks when the
// store is closed. index is the database for their index and may hold other data. A pack is finished
// at fileBytes. If the database has no complete index, Open rebuilds it by scanning all packs. A
// disk that does not open is no error: its packs are Missing, and are added if it opens later.
// Open otherwise trusts the catalog; see CheckFiles.
func Open(disks *diskset.Set, index *pebble.DB, fileBytes int64) (*Store, error) {
	s := &Store{disks: disks, index: index, fileBytes: fileBytes,
		pending: map[ds.Key]location{}, sealed: map[uint64]sealedFile{}, unparsed: map[uint64]bool{},
		syncLock: make(chan struct{}, 1), compactLock: make(chan struct{}, 1)}
	if err := s.attachAll(); err != nil {
		return nil, err
	}
	return s, nil
}

// find returns the location of a block, or ds.ErrNotFound.
func (s *Store) find(key ds.Key) (location, error) {
	s.mu.RLock()
	at, ok := s.pending[key]
	s.mu.RUnlock()
	if ok && s.exists(at.file) {
		return at, nil
	}
	return s.findIndexed(key) // a block leaves pending only after it is indexed
}

func (s *Store) findIndexed(key ds.Key) (location, error) {
	for was := (location{}); ; {
		value, closer, err := s.index.Get(indexKey(key))
		if errors.Is(err, pebble.ErrNotFound) {
			return location{}, ds.ErrNotFound
		}
		if err != nil {
			return location{}, fmt.Errorf("look up %s: %w", key, err)
		}
		at, err := decodeLocation(value)
		if err = errors.Join(err, closer.Close()); err != nil || s.exists(at.file) {
			return at, err
		}
		if at == was {
			return location{}, ds.ErrNotFound
		}
		was = at // the block may have moved since the index was read
	}
}

// exists reports whether a pack exists. The index may refer to packs that do not, if files were
// lost or the index is stale. Their blocks count as absent until the files return.
func (s *Store) exists(number uint64) bool { return s.volumeOf(number) != nil }

// Size returns a block's size without reading it, or ds.ErrNotFound, also if its file is truncated.
func (s *Store) Size(key ds.Key) (int, error) {
	at, err := s.find(key)
	if err == nil && s.truncated(at) {
		return 0, ds.ErrNotFound
	}
	return at.size, err
}

// LeafSize returns the size of a block if it is present and, as dag-pb, has no links. It reads only the
// index, or the first bytes of the block if the entry has no kind.
func (s *Store) LeafSize(key ds.Key) (size int, leaf bool) {
	at, err := s.find(key)
	if err != nil || s.truncated(at) {
		return 0, false
	}
	if at.kind != kindUnknown {
		return at.size, at.kind == kindLeaf
	}
	head, size, err := s.Head(key, dag.HeadBytes)
	return size, err == nil && dag.IsDataOnly(head, size)
}

// HasEntry reports whether the index may have a block, even one that is lost or corrupt.
func (s *Store) HasEntry(key ds.Key) bool {
	s.mu.RLock()
	_, found := s.pending[key]
	s.mu.RUnlock()
	if found {
		return true
	}
	found, err := s.hasKey(indexKey(key))
	return found || err != nil
}

// IndexScans returns how often the entire index was read since Open.
func (s *Store) IndexScans() int64 { return s.indexScans.Load() }

// truncated reports whether the file is known to be too short for the block.
func (s *Store) truncated(at location) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	f, closed := s.sealed[at.file]
	return closed && at.end() > f.size
}

// Get reads a block without verifying it, or returns ds.ErrNotFound.
func (s *Store) Get(key ds.Key) ([]byte, error) {
	data, _, err := s.Head(key, math.MaxInt)
	return data, err
}

// Head is like Get but reads at most limit bytes, and also returns the block's size.
func (s *Store) Head(key ds.Key, limit int) (data []byte, size int, err error) {
	err = s.withLocation(key, func(at location) error {
		size, at.size = at.size, min(at.size, limit)
		data, err = s.read(at)
		return err
	})
	return data, size, err
}

// withLocation calls read with a block's location, and retries if compaction has moved the block
// and removed its file, or its disk was fenced.
func (s *Store) withLocation(key ds.Key, read func(location) error) error {
	at, err := s.find(key)
	for err == nil {
		if err = read(at); !errors.Is(err, os.ErrNotExist) && !errors.Is(err, diskset.ErrFenced) {
			return err
		}
		was := at
		if at, err = s.find(key); err == nil && at == was {
			return fmt.Errorf("%s is missing: %w", s.path(at.file), syscall.EIO)
		}
	}
	return err
}

func (s *Store) read(at location) ([]byte, error) {
	v := s.volumeOf(at.file)
	if v == nil {
		return nil, errNoPack(at.file)
	}
	data := make([]byte, at.size)
	if n, err := v.ReadAt(pathOn(v, at.file), data, at.offset); n < len(data) {
		return nil, s.readError(at, err)
	}
	return data, nil
}

// readError describes a read that returned too few bytes.
func (s *Store) readError(at location, err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("read %d bytes at offset %d of %s: %w", at.size, at.offset, s.path(at.file), err)
}

// Apply applies changes in order. They are durable after the next Sync. After an error, some may
// have been applied.
func (s *Store) Apply(ctx context.Context, changes []Change) error {
	for len(changes) > 0 {
		var deleted []ds.Key
		for ; len(changes) > 0 && changes[0].Data == nil; changes = changes[1:] {
			deleted = append(deleted, changes[0].Key)
		}
		if err := s.delete(deleted); err != nil {
			return err
		}
		blocks, seen := make([]write, 0, len(changes)), make(map[ds.Key]bool, len(changes))
		for ; len(changes) > 0 && changes[0].Data != nil; changes = changes[1:] {
			if c := changes[0]; !seen[c.Key] && !s.has(c) {
				blocks, seen[c.Key] = append(blocks, write{Change: c}), true
			}
		}
		if err := s.append(ctx, blocks); err != nil {
			return err
		}
	}
	s.mu.RLock()
	many := len(s.pending) >= maxPendingBlocks
	s.mu.RUnlock()
	overdue := s.SyncTimer.expired()
	if !many && !overdue {
		return nil
	}
	if err := s.Sync(ctx); err != nil || !overdue {
		return err
	}
	if err := s.index.LogData(nil, pebble.Sync); err != nil {
		return fmt.Errorf("sync pack index: %w", err)
	}
	return nil
}

// has reports whether an intact copy of the block is stored. The same content is often added again.
func (s *Store) has(c Change) bool {
	size, err := s.Size(c.Key)
	if err != nil || size != len(c.Data) {
		return false
	}
	data, err := s.Get(c.Key)
	return err == nil && bytes.Equal(data, c.Data)
}

// delete removes blocks from the index and from pending.
func (s *Store) delete(blocks []ds.Key) error {
	if len(blocks) == 0 {
		return nil
	}
	s.locationMu.Lock()
	defer s.locationMu.Unlock()
	batch := s.index.NewBatch()
	defer batch.Close()
	for _, key := range blocks {
		if err := batch.Delete(indexKey(key), nil); err != nil {
			return fmt.Errorf("delete blocks from the pack index: %w", err)
		}
	}
	if err := batch.Commit(pebble.NoSync); err != nil {
		return fmt.Errorf("delete blocks from the pack index: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range blocks {
		delete(s.pending, key)
	}
	return nil
}

var errClosed = errors.New("the pack store is closed")

// Close syncs and closes the files, and closes the disks. It does not close the database.
func (s *Store) Close() error {
	err := s.sealAll(context.Background())
	s.writeStamps(map[*diskset.Volume]uint64{}, 0)
	defer s.endStamps()
	s.disks.Close()
	s.syncLock <- struct{}{}
	defer func() { <-s.syncLock }()
	s.appendMu.Lock()
	defer s.appendMu.Unlock()
	s.closed = true
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.unsynced {
		err = errors.Join(err, f.close())
	}
	s.appenders, s.unsynced = [maxAppenders]appender{}, nil
	return err
}
