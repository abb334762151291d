package pack

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/dustin/go-humanize"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

const (
	// A pack is rewritten once at least 1/garbageShare of its bytes belong to deleted blocks.
	garbageShare = 5
	// During a shortage 1/shortGarbageShare is enough, and on a full disk any garbage.
	shortGarbageShare = 100
	// Packs of at most 1/smallShare of the target size, which a restart or GC ended early, are merged.
	smallShare = 4
)

// Shortage says that space is short, so that a compaction also takes packs with little garbage.
type Shortage struct {
	Ended   func() bool   // reports whether enough space has been freed
	Full    func() bool   // reports whether so little is free that any garbage is worth a rewrite
	Room    func() uint64 // returns the free bytes of the disks, including those that are kept free
	Corrupt Corruption    // records the corrupt blocks, which are then copied as they are
}

// needs reports whether the shortage is still worth the rewrite of a pack that is not wasteful.
func (short *Shortage) needs(t tally) bool {
	return (t.garbage() >= t.size/shortGarbageShare || short.Full()) && !short.Ended()
}

// CollectGarbage is Compact without a shortage.
func (s *Store) CollectGarbage(ctx context.Context) error { return s.Compact(ctx, nil) }

// Compact copies the live blocks out of packs that are small or have much garbage, and removes these packs. It starts
// with the largest share of garbage. A pack with an unreadable live block is kept. short may be nil.
func (s *Store) Compact(ctx context.Context, short *Shortage) error {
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
	return s.compact(writer.In(ctx), s.worthCompacting(packs, short != nil), seen, short)
}

// garbage returns the bytes of deleted blocks. They are negative if the file was truncated.
func (t tally) garbage() int64 { return t.size - int64(len(header)) - t.used }

// wasteful includes a truncated pack, because copying its blocks reports the loss.
func (t tally) wasteful() bool { return t.used <= t.size-t.size/garbageShare || t.garbage() < 0 }

func (s *Store) worthCompacting(packs []tally, short bool) []tally {
	frees := func(t tally) bool { return t.wasteful() || short && t.garbage() > 0 }
	packs = slices.DeleteFunc(packs, func(t tally) bool { return !frees(t) && t.size > s.fileBytes/smallShare })
	onDisk := map[*diskset.Volume]int{}
	for _, t := range packs {
		onDisk[s.volumeOf(t.file)]++
	}
	// A disk's single small file has nothing to be merged with.
	packs = slices.DeleteFunc(packs, func(t tally) bool { return !frees(t) && onDisk[s.volumeOf(t.file)] == 1 })
	liveShare := func(t tally) float64 { return float64(t.used) / float64(t.size+1) }
	slices.SortFunc(packs, func(a, b tally) int { return cmp.Compare(liveShare(a), liveShare(b)) })
	return packs
}

// checkRoom returns no_space unless the disks have room for the live blocks of a pack, and for an eighth of a pack more.
func (s *Store) checkRoom(t tally, short *Shortage) error {
	need := uint64(t.used + s.fileBytes/8)
	if short == nil || t.used == 0 || short.Room() >= need {
		return nil
	}
	return api.Errorf(api.CodeNoSpace, "compacting the pack %s needs %s of free space; delete or move another file on the disk",
		nameOf(t.file), humanize.IBytes(need))
}

// maxCompactionErrors is how many failures one compaction reports.
const maxCompactionErrors = 20

// compact copies the live blocks out of packs and removes them. It continues after a pack has failed.
func (s *Store) compact(ctx context.Context, packs []tally, seen lossState, short *Shortage) error {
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
		if u.on == nil || !u.on.Writable() || short != nil && !t.wasteful() && t.size > s.fileBytes/smallShare && !short.needs(t) {
			continue
		}
		err := s.checkRoom(t, short)
		if err == nil {
			err = s.copyLive(ctx, u, short)
		}
		if errors.Is(err, errIrregular) {
			irregular = append(irregular, u)
		} else if err := finish(u, err); err != nil {
			return err
		}
	}
	err := s.withBlocks(ctx, irregular, func(u *usage) error { return finish(u, s.moveBlocks(ctx, u.file, u.blocks, short)) })
	return JoinFailures(append(failed, err)...)
}

// copyOf returns the write that moves a block, or an UnreadableError. During a shortage a corrupt block moves too, once
// it is recorded: it stays missing until it is fetched again, and no longer keeps the garbage around it.
func (s *Store) copyOf(ctx context.Context, b section, short *Shortage) (write, error) {
	err := Verify(b.key, b.data)
	moved := write{Change: Change{b.key, b.data}, from: b.at, corrupt: err != nil}
	if err == nil {
		return moved, nil
	}
	err = &UnreadableError{Block: b.key, Pack: s.path(b.at.file), Err: err}
	if short != nil && s.readsSame(b) && short.Corrupt.RecordUnreadable(ctx, err) != nil && short.Corrupt.Check(b.key) != nil {
		return moved, nil
	}
	return write{}, err
}

// readsSame reports whether a second read, from the disk, returns the same bytes. If not, the disk may have the right ones.
func (s *Store) readsSame(b section) bool {
	file, on, err := s.openPack(b.at.file)
	if err != nil {
		return false
	}
	_ = on.Do(func() error { dropPageCache(file); return nil })
	_ = file.Close() // nothing was written
	again, err := s.read(b.at)
	return err == nil && bytes.Equal(again, b.data)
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
func (s *Store) copyLive(ctx context.Context, u *usage, short *Shortage) error {
	if u.count == 0 {
		return nil
	}
	found, blocks := tally{file: u.file, size: u.size}, make([]ds.Key, 0, u.count)
	err := s.readSections(u.file, u.size, func(b section) error {
		if live, err := s.isAt(b.key, b.at); err != nil || !live {
			return cmp.Or(err, context.Cause(ctx))
		}
		moved, err := s.copyOf(ctx, b, short)
		if err != nil {
			return context.Cause(ctx)
		}
		if err := s.append(ctx, []write{moved}); err != nil {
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
func (s *Store) moveBlocks(ctx context.Context, file uint64, blocks []ds.Key, short *Shortage) error {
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
		if errors.Is(err, diskset.ErrFenced) {
			return err
		}
		if err != nil {
			return &UnreadableError{Block: key, Pack: s.path(file), Err: err}
		}
		moved, err := s.copyOf(ctx, section{key, was, data}, short)
		if err != nil {
			return err
		}
		if err := s.append(ctx, []write{moved}); err != nil {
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
