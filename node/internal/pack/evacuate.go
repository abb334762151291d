package pack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dustin/go-humanize/english"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// Corruption keeps track of the blocks that have to be fetched again.
type Corruption interface {
	Check(ds.Key) error // returns an error for a block that is recorded
	RecordUnreadable(context.Context, error) error
}

// Evacuate moves the live blocks of a retiring volume to the other disks, as compaction does, and returns
// nil once the volume has no packs. A block that cannot be read is recorded in corrupt, and its pack stays
// until the block has been written again or deleted.
func (s *Store) Evacuate(ctx context.Context, v *diskset.Volume, corrupt Corruption) error {
	if err := s.CheckFiles(ctx); err != nil {
		return err
	}
	if err := s.sealAll(ctx); err != nil {
		return err
	}
	writer := new(writescope.Scope)
	defer writer.End()
	ctx = writer.In(ctx)
	e := &evacuation{store: s, from: v, corrupt: corrupt}
	if err := s.failedStats()[v].err; err != nil {
		e.kept = fmt.Errorf("%w; if other peers have its blocks, retire the disk with --force", err)
	}
	e.unscanned = s.rescan(func(_ uint64, on *diskset.Volume) bool { return on == v })
	for number, err := range e.unscanned {
		e.kept = fmt.Errorf("%s: %w; if other peers have its blocks, retire the disk with --force", pathOn(v, number), err)
	}
	packs, seen, err := s.survey(ctx, func(_ uint64, on *diskset.Volume) bool { return on == v })
	if err != nil {
		return err
	}
	var irregular []*usage
	for _, t := range packs {
		u := &usage{tally: t, lossState: seen, on: v}
		if err := e.empty(ctx, u, e.copyLive); errors.Is(err, errIrregular) {
			irregular = append(irregular, u)
		} else if err != nil {
			return err
		}
	}
	if err := s.withBlocks(ctx, irregular, func(u *usage) error { return e.empty(ctx, u, e.copyListed) }); err != nil {
		return err
	}
	if e.unreadable > 0 {
		return fmt.Errorf("%s on it cannot be read, and must first be fetched from other peers or removed with 'cluster-ctl ipfs gc'",
			english.Plural(e.unreadable, "block", ""))
	}
	return cmp.Or(v.Err(), e.kept)
}

// evacuation is the state of one call of Evacuate.
type evacuation struct {
	store   *Store
	from    *diskset.Volume
	corrupt Corruption

	unscanned  map[uint64]error // packs that may hold more blocks than the index has
	unreadable int              // blocks
	kept       error            // why a pack without unreadable blocks stays
}

// rescan indexes the unparsed packs that match again, because a read may have failed the first time.
// It returns the errors by pack.
func (s *Store) rescan(match func(number uint64, on *diskset.Volume) bool) map[uint64]error {
	s.mu.RLock()
	unparsed := slices.Collect(maps.Keys(s.unparsed))
	s.mu.RUnlock()
	failed := map[uint64]error{}
	for _, number := range unparsed {
		if v := s.volumeOf(number); v != nil && match(number, v) {
			if err := s.indexFile(v, number); err != nil {
				failed[number] = err
			}
		}
	}
	return failed
}

func (s *Store) isUnparsed(number uint64) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.unparsed[number]
}

// empty moves the blocks of one pack with copyBlocks, and releases the pack unless some remain.
func (e *evacuation) empty(ctx context.Context, u *usage, copyBlocks func(context.Context, *usage) error) error {
	s := e.store
	if !slices.Contains(s.disks.Retiring(), e.from) {
		return errors.New("the retirement has ended")
	}
	unlock, err := s.lockCompaction(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if s.volumeOf(u.file) != u.on { // GC has removed it, or the disk was fenced
		return u.on.Err()
	}
	if uint64(u.used) > s.disks.Available() {
		return api.Errorf(api.CodeNoSpace, "the other disks are full; free some space or add a disk")
	}
	before := e.unreadable
	if err := copyBlocks(ctx, u); err != nil {
		return err
	}
	if e.unreadable > before || e.unscanned[u.file] != nil {
		return s.Sync(ctx)
	}
	if err = s.release(ctx, u, !s.isUnparsed(u.file) && u.on.Writable()); errors.Is(err, errOnlyCopy) {
		e.kept, err = err, nil
	}
	return err
}

func (e *evacuation) copyLive(ctx context.Context, u *usage) error {
	return e.store.copyLive(ctx, u, nil)
}

// copyListed copies those of u.blocks that are still in the pack, and counts those that it cannot read.
// release notices a block whose lookup fails here.
func (e *evacuation) copyListed(ctx context.Context, u *usage) error {
	for _, key := range u.blocks {
		if at, err := e.store.find(key); err != nil || at.file != u.file {
			continue
		}
		if e.corrupt.Check(key) != nil {
			e.unreadable++
			continue
		}
		err := e.corrupt.RecordUnreadable(ctx, e.store.moveBlocks(ctx, u.file, []ds.Key{key}, nil))
		if _, ok := errors.AsType[*UnreadableError](err); ok {
			e.unreadable++
		} else if err != nil {
			return err
		}
	}
	return nil
}
