package pack

import (
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"
	pool "github.com/libp2p/go-buffer-pool"
)

const (
	// aheadBytes is how far the disk is ahead of who reads a series: enough to go on while it
	// is busy with a sync, and for a spinning one to read much between two seeks.
	aheadBytes = 32 << 20
	// aheadStep is how much more it is told for one block that is read, so that the first
	// one does not wait for all that.
	aheadStep = 4 << 20
	// aheadPiece is what one call tells. Linux reads no more than its own window for reading
	// ahead, whatever it is told, and this is the usual one.
	aheadPiece = 128 << 10
)

// Series reads blocks of which it is known beforehand that they are wanted, and in what order.
// The disk is told of the next ones while one is read. It is for one goroutine, and has two
// files open at most until it is closed.
type Series struct {
	blocks int
	key    func(int) ds.Key
	at     int // the one that was read last
	next   int // the first that the disk was not told of
	ahead  int // bytes of those between them

	reading, telling handle
}

// NewSeries returns one of so many blocks, which may be anywhere, or nowhere. key tells that of
// each; it is not called until one of them is found in a pack.
func NewSeries(blocks int, key func(int) ds.Key) *Series { return &Series{blocks: blocks, key: key} }

// Get is that of the store. The bytes are the caller's, who may give them to go-buffer-pool.
func (r *Series) Get(s *Store, key ds.Key) (data []byte, err error) {
	err = s.wherever(key, func(at place) error {
		r.reach(key, at.size)
		r.tell(s)
		data, err = r.reading.read(s, at, pool.Get(at.size))
		return err
	})
	return data, err
}

// reach notes that a block is read now.
func (r *Series) reach(key ds.Key, size int) {
	for r.at < r.blocks && r.key(r.at) != key {
		r.at++
	}
	if r.ahead -= size; r.next <= r.at+1 {
		r.next, r.ahead = r.at+1, 0
	}
}

// tell has the disk begin with more blocks. Errors are for who reads them to find.
func (r *Series) tell(s *Store) {
	if r.ahead > aheadBytes-aheadStep {
		return
	}
	for enough := r.ahead + aheadStep; r.next < r.blocks && r.ahead < enough; r.next++ {
		at, err := s.find(r.key(r.next))
		if err != nil {
			continue
		}
		r.ahead += at.size
		if r.telling.open(s, at.file) != nil {
			continue
		}
		for done := 0; done < at.size; done += aheadPiece {
			_ = r.telling.file.Prefetch(at.offset+int64(done), int64(min(aheadPiece, at.size-done)))
		}
	}
}

// Close closes its files. It may be called after the store's Close.
func (r *Series) Close() {
	r.reading.close()
	r.telling.close()
}

// handle is a pack that is open for reading, or none.
type handle struct {
	number uint64
	file   vfs.File // nil: none
}

// open makes it that of a file.
func (h *handle) open(s *Store, number uint64) error {
	if h.file != nil && h.number == number {
		return nil
	}
	h.close()
	file, err := s.fs.Open(s.path(number))
	if err != nil {
		return fmt.Errorf("open pack: %w", err)
	}
	h.number, h.file = number, file
	return nil
}

// read fills data from a place on, and returns it.
func (h *handle) read(s *Store, at place, data []byte) ([]byte, error) {
	if err := h.open(s, at.file); err != nil {
		return nil, err
	}
	if n, err := h.file.ReadAt(data, at.offset); n < len(data) {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		h.close() // another attempt begins anew
		return nil, fmt.Errorf("read %d bytes at %d of %s: %w", len(data), at.offset, s.path(at.file), err)
	}
	return data, nil
}

func (h *handle) close() {
	if h.file != nil {
		_ = h.file.Close() // nothing was written
		h.file = nil
	}
}
