package pack

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"
	pool "github.com/libp2p/go-buffer-pool"
)

const (
	// prefetchBytes is the read-ahead distance: enough to keep reading while the disk is busy with a
	// sync, and to amortize the seeks of a spinning disk.
	prefetchBytes = 32 << 20
	// prefetchStep is how far the read-ahead grows per block read, so that the first read does not wait
	// for all of it.
	prefetchStep = 4 << 20
	// prefetchChunk is the size of one Prefetch call. Linux caps each at its read-ahead window, which
	// is usually this large.
	prefetchChunk = 128 << 10
)

// Prefetcher reads a known sequence of blocks with read-ahead. It is not safe for concurrent use,
// and keeps up to two files open until it is closed.
type Prefetcher struct {
	blocks int
	key    func(int) ds.Key
	at     int // index of the block read last
	next   int // first block not prefetched yet
	ahead  int // bytes prefetched and not read yet

	reader, prefetcher handle
}

// NewPrefetcher returns a prefetcher for a sequence of blocks, which need not be in packs. key
// returns the key of the i'th block; it is not called until a block is found in a pack.
func NewPrefetcher(blocks int, key func(int) ds.Key) *Prefetcher {
	return &Prefetcher{blocks: blocks, key: key}
}

// Get is like Store.Get. The caller owns the bytes and may return them to go-buffer-pool.
func (r *Prefetcher) Get(s *Store, key ds.Key) (data []byte, err error) {
	err = s.withLocation(key, func(at location) error {
		r.advance(key, at.size)
		r.prefetch(s)
		data, err = r.reader.read(s, at, pool.Get(at.size))
		return err
	})
	return data, err
}

// advance moves the position to the block being read.
func (r *Prefetcher) advance(key ds.Key, size int) {
	for r.at < r.blocks && r.key(r.at) != key {
		r.at++
	}
	if r.ahead -= size; r.next <= r.at+1 {
		r.next, r.ahead = r.at+1, 0
	}
}

// prefetch extends the read-ahead. It ignores errors, which the reads will report.
func (r *Prefetcher) prefetch(s *Store) {
	if r.ahead > prefetchBytes-prefetchStep {
		return
	}
	for target := r.ahead + prefetchStep; r.next < r.blocks && r.ahead < target; r.next++ {
		at, err := s.find(r.key(r.next))
		if err != nil {
			continue
		}
		r.ahead += at.size
		if r.prefetcher.open(s, at.file) != nil {
			continue
		}
		for done := 0; done < at.size; done += prefetchChunk {
			_ = r.prefetcher.file.Prefetch(at.offset+int64(done), int64(min(prefetchChunk, at.size-done)))
		}
	}
}

// Close closes the open files. It may be called after Store.Close.
func (r *Prefetcher) Close() {
	r.reader.close()
	r.prefetcher.close()
}

// handle holds at most one pack open for reading.
type handle struct {
	number uint64
	file   vfs.File // may be nil
}

func (h *handle) open(s *Store, number uint64) error {
	if h.file != nil && h.number == number {
		return nil
	}
	h.close()
	file, _, err := s.openPack(number)
	if err != nil {
		return fmt.Errorf("open pack: %w", err)
	}
	h.number, h.file = number, file
	return nil
}

func (h *handle) read(s *Store, at location, data []byte) ([]byte, error) {
	if err := h.open(s, at.file); err != nil {
		return nil, err
	}
	if n, err := h.file.ReadAt(data, at.offset); n < len(data) {
		h.close() // a retry reopens the file
		return nil, s.readError(at, err)
	}
	return data, nil
}

func (h *handle) close() {
	if h.file != nil {
		_ = h.file.Close() // nothing was written
		h.file = nil
	}
}
