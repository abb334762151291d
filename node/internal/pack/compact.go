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

	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

const (
	// A pack is rewritten once at least 1/garbageShare of its bytes belong to deleted blocks.
	garbageShare = 5
	// Packs of at most 1/smallShare of the target size, which a restart or GC ended early, are merged.
	smallShare = 4
)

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
	// Indexing brings back deleted blocks, so it must not repeat for a pack with a bad sector.
	s.rescan(func(number uint64, on *diskset.Volume) bool {
		_, err := s.readPack(number)
		return err == nil && on.Writable()
	})
	packs, seen, err := s.survey(ctx, func(number uint64, on *diskset.Volume) bool { return !s.unparsed[number] && on.Writable() })
	if err != nil {
		return err
	}
	writer := new(writescope.Scope)
	defer writer.End()
	return s.compact(writer.In(ctx), s.worthCompacting(packs), seen)
}

func (s *Store) worthCompacting(packs []tally) []tally {
	// used exceeds the rest if the file was truncated. Compact it too, because copying its blocks reports the loss.
	wasteful := func(t tally) bool { return t.used <= t.size-t.size/garbageShare || t.used > t.size-int64(len(header)) }
	packs = slices.DeleteFunc(packs, func(t tally) bool { return !wasteful(t) && t.size > s.fileBytes/smallShare })
	if len(packs) == 1 && !wasteful(packs[0]) {
		return nil // a single small file has nothing to be merged with
	}
	slices.SortFunc(packs, func(a, b tally) int { return cmp.Compare(a.used, b.used) })
	return packs
}

// maxCompactionErrors is how many failures one compaction reports.
const maxCompactionErrors = 20

// compact copies the live blocks out of packs and removes them. It continues after a pack has failed.
func (s *Store) compact(ctx context.Context, packs []tally, seen lossState) error {
	var failed []error
	finish := func(u *usage, err error) error {
		if err == nil {
			err = s.release(ctx, u, true)
		}
		if err != nil && !errors.Is(err, errOnlyCopy) && len(failed) < maxCompactionErrors {
			failed = append(failed, err)
		}
		return context.Cause(ctx)
	}
	var irregular []*usage
	for _, t := range packs {
		u := &usage{tally: t, lossState: seen, on: s.volumeOf(t.file)}
		if u.on == nil || !u.on.Writable() {
			continue
		}
		if err := s.copyLive(ctx, u); errors.Is(err, errIrregular) {
			irregular = append(irregular, u)
		} else if err := finish(u, err); err != nil {
			return err
		}
	}
	err := s.withBlocks(ctx, irregular, func(u *usage) error { return finish(u, s.moveBlocks(ctx, u.file, u.blocks)) })
	return errors.Join(append(failed, err)...)
}

func (s *Store) lockCompaction(ctx context.Context) (unlock func(), err error) {
	select {
	case s.compactLock <- struct{}{}:
		if err := s.checkFiles(ctx); err != nil { // compaction needs the true sizes, and the files that a crash has left
			<-s.compactLock
			return nil, err
		}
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

var (
	// errIrregular means that the intact live blocks in a pack are not those of its tally. The pack is damaged,
	// or blocks were deleted meanwhile.
	errIrregular = errors.New("the pack does not match the index")
	errAllFound  = errors.New("all live blocks were found")
)

// copyLive reads a pack sequentially, copies its live blocks in that order, and sets u.blocks. After
// errIrregular it has copied those that it found.
func (s *Store) copyLive(ctx context.Context, u *usage) error {
	if u.count == 0 {
		return nil
	}
	found, blocks := tally{file: u.file, size: u.size}, make([]ds.Key, 0, u.count)
	err := s.readSections(u.file, u.size, func(b section) error {
		if live, err := s.isAt(b.key, b.at); err != nil || !live || Verify(b.key, b.data) != nil {
			return cmp.Or(err, context.Cause(ctx))
		}
		if err := s.append(ctx, []write{{Change: Change{b.key, b.data}, from: b.at}}); err != nil {
			return err
		}
		blocks = append(blocks, b.key)
		if found.add(b.key, b.at); found == u.tally {
			return errAllFound
		}
		return context.Cause(ctx)
	})
	switch {
	case errors.Is(err, errAllFound):
		u.blocks = blocks
		return nil
	case err == nil || errors.Is(err, errSections):
		return cmp.Or(s.Sync(ctx), errIrregular)
	}
	return err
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

// isAt reports whether a block is still at the given location. That can change unless the caller holds locationMu.
func (s *Store) isAt(key ds.Key, was location) (bool, error) {
	now, err := s.find(key)
	if errors.Is(err, ds.ErrNotFound) {
		return false, nil
	}
	return now.samePlace(was), err
}
