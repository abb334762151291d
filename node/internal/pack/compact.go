package pack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

const (
	// A pack is rewritten once at least 1/garbageShare of its bytes belong to deleted blocks.
	garbageShare = 5
	// Packs of at most 1/smallShare of the target size, which a restart or GC ended early, are merged.
	smallShare = 4
	// filesPerScan is how many packs are rewritten per scan of the index.
	filesPerScan = 64
)

// usage describes the live data in a pack.
type usage struct {
	file       uint64
	on         *diskset.Volume
	used, size int64 // bytes
	blocks     []ds.Key
	unscanned  bool // it may hold more blocks; see rescan

	// As of scanUsage: whether the index had any block in an absent file, and diskset.Set.Losses.
	anyLost bool
	losses  uint64
}

// CollectGarbage compacts packs that are small or have much garbage, by copying their live blocks
// and removing them. It starts with those that have the least live data, to make space on a full
// disk. A pack with an unreadable live block is kept.
func (s *Store) CollectGarbage(ctx context.Context) error {
	unlock, err := s.lockCompaction(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if err := s.sealAll(ctx); err != nil {
		return err
	}
	files := s.compactableFiles()
	if err := s.scanUsage(ctx, files, false); err != nil {
		return err
	}
	// used exceeds size if the file was truncated. Compact it too, because copying its blocks reports the loss.
	wasteful := func(u *usage) bool { return u.used <= u.size-u.size/garbageShare || u.used > u.size }
	files = slices.DeleteFunc(files, func(u *usage) bool { return !wasteful(u) && u.size > s.fileBytes/smallShare })
	if len(files) == 1 && !wasteful(files[0]) {
		return nil // a single small file has nothing to be merged with
	}
	slices.SortFunc(files, func(a, b *usage) int { return cmp.Compare(a.used, b.used) })
	var failed error
	for chunk := range slices.Chunk(files, filesPerScan) {
		if chunk[len(chunk)-1].used > 0 {
			if err := s.scanUsage(ctx, chunk, true); err != nil {
				return err
			}
		}
		for _, u := range chunk {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			failed = errors.Join(failed, s.compactFile(ctx, u))
		}
	}
	return failed
}

func (s *Store) lockCompaction(ctx context.Context) (unlock func(), err error) {
	select {
	case s.compactLock <- struct{}{}:
		return func() { <-s.compactLock }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// sealAll finishes and syncs the open files.
func (s *Store) sealAll(ctx context.Context) error {
	s.finishFiles(func(*file) bool { return true })
	return s.Sync(ctx)
}

// compactableFiles lists the packs that are finished and synced, except those that may hold
// unindexed blocks or cannot be removed.
func (s *Store) compactableFiles() []*usage {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var files []*usage
	for number, f := range s.sealed {
		if !s.unparsed[number] && f.on.Writable() {
			files = append(files, &usage{file: number, on: f.on, size: f.size})
		}
	}
	return files
}

// scanUsage sums the live bytes of each file from the index, and collects their block keys if
// blocks is set.
func (s *Store) scanUsage(ctx context.Context, files []*usage, blocks bool) error {
	of := map[uint64]*usage{}
	for _, u := range files {
		u.used, u.blocks = 0, nil
		of[u.file] = u
	}
	anyLost, losses := false, s.disks.Losses()
	err := s.scanIndex(ctx, func(key ds.Key, at location) bool {
		anyLost = anyLost || !s.exists(at.file)
		if u := of[at.file]; u != nil {
			u.used += int64(at.size)
			if blocks {
				u.blocks = append(u.blocks, key)
			}
		}
		return true
	})
	for _, u := range files {
		u.anyLost, u.losses = anyLost, losses
	}
	return err
}

// scanIndex calls yield for each index entry until it returns false.
func (s *Store) scanIndex(ctx context.Context, yield func(ds.Key, location) (more bool)) error {
	s.indexScans.Add(1)
	bounds := &pebble.IterOptions{LowerBound: []byte(IndexPrefix + "/"), UpperBound: []byte(IndexPrefix + "0")}
	iter, err := s.index.NewIterWithContext(ctx, bounds)
	if err != nil {
		return fmt.Errorf("read pack index: %w", err)
	}
	for ok := iter.First(); ok; ok = iter.Next() {
		at, err := decodeLocation(iter.Value())
		if err != nil {
			return errors.Join(err, iter.Close())
		}
		if !yield(ds.RawKey(string(iter.Key()[len(IndexPrefix):])), at) {
			break
		}
	}
	if err := iter.Close(); err != nil {
		return fmt.Errorf("read pack index: %w", err)
	}
	return nil
}

// compactFile copies the live blocks out of a file and removes it.
func (s *Store) compactFile(ctx context.Context, u *usage) error {
	if err := s.moveBlocks(ctx, u.file, u.blocks); err != nil {
		return err
	}
	if err := s.release(ctx, u, true); !errors.Is(err, errOnlyCopy) {
		return err
	}
	return nil
}

// release syncs the copies of a file's blocks and stops using the file. It keeps the file if a block
// is still located there, as when the disk that got its copy has failed.
func (s *Store) release(ctx context.Context, u *usage, remove bool) error {
	if err := s.Sync(ctx); err != nil {
		return err
	}
	copiesLost := false
	for _, key := range u.blocks {
		if at, err := s.findIndexed(key); err == nil && at.file == u.file {
			return fmt.Errorf("%s is kept, because its block %s could not be moved", pathOn(u.on, u.file), key.BaseNamespace())
		} else if errors.Is(err, ds.ErrNotFound) {
			copiesLost = true // or the block was deleted
		} else if err != nil {
			return err
		}
	}
	if copiesLost || u.anyLost || u.losses != s.disks.Losses() || len(s.disks.Absent()) > 0 {
		if err := s.reindexOnlyCopies(u.file); err != nil {
			return fmt.Errorf("%s is kept: %w", pathOn(u.on, u.file), err)
		}
	}
	if err := u.on.Err(); err != nil { // its blocks were skipped as absent
		return err
	}
	// The index must be durable first, so that it does not refer to the removed file after a crash.
	if err := s.index.Delete(fileKey(u.file), pebble.Sync); err != nil {
		return fmt.Errorf("sync pack index: %w", err)
	}
	if remove {
		if err := u.on.FS.Remove(pathOn(u.on, u.file)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("remove pack: %w", err)
		}
	}
	u.on.Bytes.Add(-u.size)
	s.mu.Lock()
	if s.sealed[u.file].on == u.on {
		delete(s.sealed, u.file)
	}
	s.mu.Unlock()
	return nil
}

// moveBlocks copies blocks of a file to the active file, unless they were deleted or moved
// meanwhile. The index is updated by the next Sync.
func (s *Store) moveBlocks(ctx context.Context, file uint64, blocks []ds.Key) error {
	for _, key := range blocks {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		was, err := s.find(key)
		if errors.Is(err, ds.ErrNotFound) || err == nil && was.file != file {
			continue
		}
		if err != nil {
			return err
		}
		data, err := s.read(was)
		if err == nil {
			err = Verify(key, data)
		}
		if errors.Is(err, diskset.ErrFenced) {
			return err
		}
		if err != nil {
			return &UnreadableError{Block: key, Pack: s.path(file), Err: err}
		}
		if err := s.append(ctx, []write{{Change: Change{key, data}, from: was}}); err != nil {
			return err
		}
	}
	return nil
}

// UnreadableError reports a live block that prevents the compaction of its pack.
type UnreadableError struct {
	Block ds.Key
	Pack  string
	Err   error
}

func (e *UnreadableError) Error() string {
	return fmt.Sprintf("cannot compact %s because a live block in it is unreadable: %v", e.Pack, e.Err)
}

func (e *UnreadableError) Unwrap() error { return e.Err }

// isAt reports whether a block is still at the given location. The caller holds locationMu.
func (s *Store) isAt(key ds.Key, was location) (bool, error) {
	now, err := s.find(key)
	if errors.Is(err, ds.ErrNotFound) {
		return false, nil
	}
	return now.samePlace(was), err
}
