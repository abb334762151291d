package pack

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"
)

const (
	// FileBytes is from what size on a file gets no more blocks, if nothing else is wanted.
	// Writing one anew needs as much free space, which a disk must have that is nearly full.
	FileBytes = 64 << 20
	// waitingBlocks bounds how many blocks wait for Sync, each with some 200 bytes of
	// memory: with more of them a write syncs by itself.
	waitingBlocks = 1 << 14
	// IndexPrefix begins the keys of the index, before that of the block, and is by itself
	// the key that says that there is one. No query of a datastore's finds them: all its
	// keys begin with a slash.
	IndexPrefix = "packed"
)

// Store is the packs of a repository. A block is in the index when it is on the disk,
// so the index may be written without a sync: whatever is found of it after a crash is
// true, and so is whatever was written to its database later.
type Store struct {
	fs        vfs.FS
	dir       string
	index     *pebble.DB
	fileBytes int64        // see FileBytes
	bytes     atomic.Int64 // of all files
	Missing   *Missing     // files that were away at the opening

	appending sync.Mutex // held while the last file is written to
	last      *file      // nil: the next block begins one
	cached    []uint64   // the files written last, see cachedFiles

	placing sync.Mutex // held while the places of blocks change, in the index and below

	Loose Loose

	mu       sync.RWMutex     // held for moments: every reader wants it
	waiting  map[ds.Key]place // blocks that are not in the index yet
	unsynced []*file          // those that have such blocks, in the order of their making
	whole    map[uint64]int64 // all other files, and their bytes

	turn chan struct{} // of who syncs; has room for one
	// closed is set by who has the turn and the lock for appending.
	closed bool
	kept   map[uint64]bool // files that could not be read to their end, and stay

	collecting chan struct{} // as turn, of who collects garbage
}

// Change is a block's key and its bytes; nil: the block goes.
type Change struct {
	Key  ds.Key
	Data []byte
}

// place is where the bytes of a block are.
type place struct {
	file   uint64 // see path
	offset int64
	size   int
}

// end is the offset behind the block.
func (p place) end() int64 { return p.offset + int64(p.size) }

func (p place) encode() []byte {
	value := binary.BigEndian.AppendUint64(nil, p.file)
	value = binary.AppendUvarint(value, uint64(p.offset))
	return binary.AppendUvarint(value, uint64(p.size))
}

func decodePlace(value []byte) (place, error) {
	const fixed = 8
	if len(value) > fixed {
		offset, n := binary.Uvarint(value[fixed:])
		size, m := binary.Uvarint(value[fixed+max(n, 0):])
		if n > 0 && m > 0 && fixed+n+m == len(value) {
			return place{binary.BigEndian.Uint64(value), int64(offset), int(size)}, nil
		}
	}
	return place{}, fmt.Errorf("the index of the packs has a place of %d bytes that is none: %w", len(value), syscall.EIO)
}

// SizeOf is the size of the block whose entry in the index has this value, or
// ds.ErrNotFound when its file is away.
func (s *Store) SizeOf(value []byte) (int, error) {
	at, err := decodePlace(value)
	if err == nil && !s.exists(at.file) {
		err = ds.ErrNotFound
	}
	return at.size, err
}

func indexKey(block ds.Key) []byte { return append([]byte(IndexPrefix), block.String()...) }

// Open takes the packs of a folder, which is there; index is the database that has
// their index, and may have other things. A file gets no more blocks from fileBytes on.
// A database that never had an index of packs, or was found to have lost a part of it,
// gets a new one, for which all blocks are looked at, in the order of their files.
func Open(fs vfs.FS, dir string, index *pebble.DB, fileBytes int64) (*Store, error) {
	s := &Store{fs: fs, dir: dir, index: index, fileBytes: fileBytes, waiting: map[ds.Key]place{}, whole: map[uint64]int64{}, kept: map[uint64]bool{},
		turn: make(chan struct{}, 1), collecting: make(chan struct{}, 1)}
	names, err := fs.List(dir)
	if err != nil {
		return nil, fmt.Errorf("list packs: %w", err)
	}
	for _, name := range names {
		number, ok := numberOf(name)
		if !ok {
			continue
		}
		info, err := fs.Stat(fs.PathJoin(dir, name))
		if err != nil {
			return nil, fmt.Errorf("look at pack: %w", err)
		}
		s.whole[number] = info.Size()
		s.bytes.Add(info.Size())
	}
	if s.Missing, err = findMissing(index, s.whole); err != nil {
		return nil, err
	}
	_, closer, err := index.Get([]byte(IndexPrefix))
	if errors.Is(err, pebble.ErrNotFound) {
		return s, rebuilding{s}.all()
	}
	if err != nil {
		return nil, fmt.Errorf("look for the index of the packs: %w", err)
	}
	return s, errors.Join(closer.Close(), rebuilding{s}.readKept())
}

// Bytes is what the files take on the disk.
func (s *Store) Bytes() uint64 { return uint64(max(s.bytes.Load(), 0)) }

// find tells where a block is, or returns ds.ErrNotFound.
func (s *Store) find(key ds.Key) (place, error) {
	s.mu.RLock()
	at, ok := s.waiting[key]
	s.mu.RUnlock()
	if ok {
		return at, nil
	}
	return s.indexed(key) // a block leaves waiting when it is there
}

func (s *Store) indexed(key ds.Key) (place, error) {
	for was := (place{}); ; {
		value, closer, err := s.index.Get(indexKey(key))
		if errors.Is(err, pebble.ErrNotFound) {
			return place{}, ds.ErrNotFound
		}
		if err != nil {
			return place{}, fmt.Errorf("look for %s: %w", key, err)
		}
		at, err := decodePlace(value)
		if err = errors.Join(err, closer.Close()); err != nil || s.exists(at.file) {
			return at, err
		}
		if at == was {
			return place{}, ds.ErrNotFound
		}
		was = at // it may have moved since the index was asked
	}
}

// exists says whether a file is there. The index may speak of others, when the packs are
// away or the index is an old one: their blocks are not there, and come back with them.
func (s *Store) exists(number uint64) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	_, whole := s.whole[number]
	return whole || slices.ContainsFunc(s.unsynced, func(f *file) bool { return f.number == number })
}

// Size tells a block's size, without reading it, or returns ds.ErrNotFound, also for a block
// that was cut off its file.
func (s *Store) Size(key ds.Key) (int, error) {
	at, err := s.find(key)
	if err == nil && s.truncated(at) {
		return 0, ds.ErrNotFound
	}
	return at.size, err
}

// truncated says whether a file was too short for a block when the store was opened.
func (s *Store) truncated(at place) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	length, closed := s.whole[at.file]
	return closed && at.end() > length
}

// Get reads a block, or returns ds.ErrNotFound. Its bytes are as the disk gives them:
// who wants to be sure compares them with the key.
func (s *Store) Get(key ds.Key) ([]byte, error) {
	data, _, err := s.Head(key, math.MaxInt)
	return data, err
}

// Head is Get of the first bytes only, most at most; it tells the block's size as well.
func (s *Store) Head(key ds.Key, most int) (data []byte, size int, err error) {
	err = s.wherever(key, func(at place) error {
		size, at.size = at.size, min(at.size, most)
		data, err = s.read(at)
		return err
	})
	return data, size, err
}

// wherever calls read with the place of a block, and again when it has moved meanwhile and
// its file is gone.
func (s *Store) wherever(key ds.Key, read func(place) error) error {
	at, err := s.find(key)
	for err == nil {
		if err = read(at); !errors.Is(err, os.ErrNotExist) {
			return err
		}
		was := at
		if at, err = s.find(key); err == nil && at == was {
			return fmt.Errorf("%s is gone: %w", s.path(at.file), syscall.EIO)
		}
	}
	return err
}

func (s *Store) read(at place) ([]byte, error) {
	var h handle
	defer h.close()
	return h.read(s, at, make([]byte, at.size))
}

// Apply makes changes, in their order. What it wrote survives a crash after the next
// Sync. After an error some may have been made.
func (s *Store) Apply(ctx context.Context, changes []Change) error {
	var gone []ds.Key
	for _, c := range changes {
		if c.Data == nil {
			gone = append(gone, c.Key)
			continue
		}
		if err := s.delete(gone); err != nil {
			return err
		}
		gone = nil
		if s.has(c) {
			continue
		}
		if err := s.append(c, nil); err != nil {
			return err
		}
	}
	if err := s.delete(gone); err != nil {
		return err
	}
	s.mu.RLock()
	many := len(s.waiting) >= waitingBlocks
	s.mu.RUnlock()
	late := s.Loose.late()
	if !many && !late {
		return nil
	}
	if err := s.Sync(ctx); err != nil || !late {
		return err
	}
	if err := s.index.LogData(nil, pebble.Sync); err != nil {
		return fmt.Errorf("sync the index of the packs: %w", err)
	}
	return nil
}

// has says whether a block is there already, and whole: the same content is often
// added again.
func (s *Store) has(c Change) bool {
	size, err := s.Size(c.Key)
	if err != nil || size != len(c.Data) {
		return false
	}
	data, err := s.Get(c.Key)
	return err == nil && bytes.Equal(data, c.Data)
}

// delete has blocks be nowhere.
func (s *Store) delete(blocks []ds.Key) error {
	if len(blocks) == 0 {
		return nil
	}
	s.placing.Lock()
	defer s.placing.Unlock()
	batch := s.index.NewBatch()
	defer batch.Close()
	for _, key := range blocks {
		if err := batch.Delete(indexKey(key), nil); err != nil {
			return fmt.Errorf("write: %w", err)
		}
	}
	if err := batch.Commit(pebble.NoSync); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range blocks {
		delete(s.waiting, key)
	}
	return nil
}

var errClosed = errors.New("the packs are closed")

// Close syncs what was written, and closes the files. The database stays open.
func (s *Store) Close() error {
	err := s.Sync(context.Background())
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	s.appending.Lock()
	defer s.appending.Unlock()
	s.closed = true
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.unsynced {
		err = errors.Join(err, f.close())
	}
	s.last, s.unsynced = nil, nil
	return err
}
