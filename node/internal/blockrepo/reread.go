package blockrepo

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// rereadPauseFactor is the pause after a failed reread, as a multiple of its duration. A disk may spend seconds on a
// bad sector.
const rereadPauseFactor = 100

// rereads limits the reads of blocks that are recorded as corrupt.
type rereads struct {
	running sync.Mutex
	next    time.Time
}

// checkRecord is CorruptBlocks.Check, but first tries to recover a block whose read failed. The cause may have been
// temporary, as with a loose cable or an older copy of a disk, and no other peer may have the block.
func (s *Store) checkRecord(ctx context.Context, key ds.Key) error {
	recorded := s.corrupt.Check(key)
	corrupt, isCorrupt := errors.AsType[*CorruptError](recorded)
	if !isCorrupt || !mayReadAgain(corrupt.Reason) || !s.rereads.running.TryLock() {
		return recorded
	}
	defer s.rereads.running.Unlock()
	began := time.Now()
	if began.Before(s.rereads.next) {
		return recorded
	}
	value, err := s.Datastore.Get(ctx, key)
	if err != nil || pack.Verify(key, value) != nil {
		s.rereads.next = time.Now().Add(rereadPauseFactor * time.Since(began))
		return recorded
	}
	// The sector may be weak, so the record stays until the block is written again. A full disk still serves it.
	_ = s.Put(ctx, key, value)
	return nil
}

// mayReadAgain reports whether a record is for an I/O error, a short file or wrong bytes, rather than for a lost block
// or a corrupt database. Records store only the text of their error.
func mayReadAgain(reason string) bool {
	return slices.ContainsFunc([]error{syscall.EIO, io.EOF, pack.ErrHashMismatch}, func(cause error) bool {
		return strings.Contains(reason, cause.Error())
	})
}
