package pack

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// Sync makes the data of all blocks written so far durable and indexes them. After an error it can
// be retried without loss. It leaves out the blocks of fenced disks, which are lost; their writers
// learn that from diskset.Set.Losses.
func (s *Store) Sync(ctx context.Context) error {
	if s.synced() {
		return nil
	}
	select {
	case s.syncLock <- struct{}{}:
		defer func() { <-s.syncLock }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if s.synced() { // a concurrent Sync did the work
		return nil
	}
	if s.closed {
		return errClosed
	}
	for {
		if err := s.syncOnce(ctx); !errors.Is(err, diskset.ErrFenced) || ctx.Err() != nil {
			return err
		}
	}
}

// syncOnce fails with diskset.ErrFenced if a disk is fenced meanwhile. The caller holds syncLock.
func (s *Store) syncOnce(ctx context.Context) error {
	err := s.rewriteFailed(ctx)
	if s.dropFenced(); err != nil {
		return err
	}
	s.mu.RLock()
	blocks, files := maps.Clone(s.pending), slices.Clone(s.unsynced)
	ended := map[*file]bool{} // files that get no further writes
	for _, f := range files {
		ended[f] = f.finished
	}
	s.mu.RUnlock()
	if err := s.syncFiles(files); err != nil {
		return err
	}
	return s.commitIndex(blocks, ended)
}

// synced reports whether there is nothing to sync and no file to close.
func (s *Store) synced() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.pending) == 0 && !slices.ContainsFunc(s.unsynced, func(f *file) bool { return f.finished })
}

var errSyncFailed = fmt.Errorf("disk error while writing a pack: %w", syscall.EIO)

func (f *file) sync() error {
	if f.dirty.Swap(false) {
		if err := f.syncer.SyncData(); err != nil {
			f.syncFailed.Store(true)
			return fmt.Errorf("sync pack: %w", err)
		}
	}
	if f.syncFailed.Load() { // set by a concurrent write
		return errSyncFailed
	}
	return nil
}

// syncFiles syncs the files concurrently, so that disks work in parallel and files on one disk share a flush.
func (s *Store) syncFiles(files []*file) error {
	var syncs errgroup.Group
	syncs.SetLimit(maxAppenders)
	for _, f := range files {
		syncs.Go(f.sync)
	}
	if err := syncs.Wait(); err != nil {
		return err
	}
	for _, f := range files {
		if f.dirSynced {
			continue
		}
		if err := atomicfile.SyncDir(f.on.FS, f.on.Dir); err != nil {
			return err
		}
		for _, other := range files {
			other.dirSynced = other.dirSynced || other.on == f.on
		}
	}
	return nil
}

// commitIndex indexes synced blocks, unless they were moved or deleted meanwhile, and closes the
// finished files.
func (s *Store) commitIndex(blocks map[ds.Key]location, ended map[*file]bool) error {
	s.locationMu.Lock() // excludes all other writers of pending
	defer s.locationMu.Unlock()
	batch := s.index.NewBatch()
	defer batch.Close()
	needed := map[uint64]int64{} // required length of each file
	for key, at := range blocks {
		if s.pending[key] != at {
			delete(blocks, key)
			continue
		}
		needed[at.file] = max(needed[at.file], at.end())
		if err := batch.Set(indexKey(key), at.encode(), nil); err != nil {
			return fmt.Errorf("write pack index: %w", err)
		}
	}
	for f, done := range ended {
		if done { // including deleted blocks at its end, which would otherwise count as unknown
			needed[f.number] = f.end
		}
		if f.indexed && needed[f.number] == 0 { // no new blocks, so keep the recorded length; a nonzero length is always larger than the recorded one
			continue
		}
		if err := recordFile(batch, f, needed[f.number]); err != nil {
			return fmt.Errorf("write pack index: %w", err)
		}
	}
	if err := batch.Commit(pebble.NoSync); err != nil {
		return fmt.Errorf("write pack index: %w", err)
	}
	var err error
	for f, done := range ended {
		f.indexed = true
		if needed[f.number] > 0 {
			s.noteIndexed(f.on)
		}
		if done {
			err = errors.Join(err, f.close())
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range blocks {
		delete(s.pending, key)
	}
	s.unsynced = slices.DeleteFunc(s.unsynced, func(f *file) bool {
		if ended[f] {
			s.sealed[f.number] = sealedFile{f.on, f.end}
		}
		return ended[f]
	})
	return err
}

// rewriteFailed copies the blocks out of files whose sync failed. The kernel may have dropped the
// unwritten pages and report success for the next sync. The caller holds syncLock.
func (s *Store) rewriteFailed(ctx context.Context) error {
	s.mu.RLock()
	lost := slices.DeleteFunc(slices.Clone(s.unsynced), func(f *file) bool { return !f.syncFailed.Load() })
	s.mu.RUnlock()
	for _, f := range lost {
		s.finishFiles(func(active *file) bool { return active == f })
		s.dropCorruptCopies(f)
		s.mu.RLock()
		var blocks []ds.Key
		for key, at := range s.pending {
			if at.file == f.number {
				blocks = append(blocks, key)
			}
		}
		s.mu.RUnlock()
		if err := s.moveBlocks(ctx, f.number, blocks, nil); err != nil {
			return fmt.Errorf("blocks may have been lost in a failed sync; if this persists after the disk is fixed, restart the peer: %w", err)
		}
		if err := s.drop(f); err != nil {
			return err
		}
	}
	return nil
}

// dropCorruptCopies gives up the pending copies of corrupt blocks in a file, which cannot be verified. The index still
// has their old locations. Other blocks must not fall back like that: one may be the repair of the indexed copy.
func (s *Store) dropCorruptCopies(f *file) {
	s.locationMu.Lock()
	defer s.locationMu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range f.corrupt {
		if s.pending[b.Key] == b.at {
			delete(s.pending, b.Key)
		}
	}
}

// drop closes a file without pending blocks. It removes the file at once if it was never indexed,
// because a full disk may produce many such files.
func (s *Store) drop(f *file) error {
	s.mu.Lock()
	s.unsynced = slices.DeleteFunc(s.unsynced, func(other *file) bool { return other == f })
	if f.indexed && !f.on.Fenced() { // the next compaction removes it
		s.sealed[f.number] = sealedFile{f.on, f.end}
	}
	s.mu.Unlock()
	if f.indexed {
		return f.close()
	}
	return s.discard(f)
}

// maxSyncDelay is how long a block may stay unsynced while writes continue. A large pin can take
// days to fetch and is otherwise synced only at the end, so a crash would lose all of it.
const maxSyncDelay = 10 * time.Second

// SyncTimer tracks the age of the oldest block whose data or index entry is not yet durable.
type SyncTimer struct {
	mu    sync.Mutex
	since time.Time // zero if all blocks are durable
}

func (l *SyncTimer) start() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.since.IsZero() {
		l.since = time.Now()
	}
}

// expired reports whether maxSyncDelay has passed. It resets the timer, so only one writer syncs.
func (l *SyncTimer) expired() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.since.IsZero() || time.Since(l.since) < maxSyncDelay {
		return false
	}
	l.since = time.Time{}
	return true
}

// Reset stops the timer. Call it after Store.Sync and before syncing the index's database.
func (l *SyncTimer) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.since = time.Time{}
}
