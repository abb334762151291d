package pack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// evacuatePerScan is how many packs Evacuate moves per scan of the index. Their keys take about 30 MB.
const evacuatePerScan = 1024

// Corruption keeps track of the blocks that have to be fetched again.
type Corruption interface {
	Check(ds.Key) error // returns an error for a block that is recorded
	RecordUnreadable(context.Context, error) error
}

// Evacuate moves the live blocks of a retiring volume to the other disks, as compaction does, and returns
// nil once the volume has no packs. A block that cannot be read is recorded in corrupt, and its pack stays
// until the block has been written again or deleted.
func (s *Store) Evacuate(ctx context.Context, v *diskset.Volume, corrupt Corruption) error {
	if err := s.sealAll(ctx); err != nil {
		return err
	}
	unreadable, kept := 0, error(nil)
	for chunk := range slices.Chunk(s.filesOn(v), evacuatePerScan) {
		kept = cmp.Or(s.rescan(chunk), kept)
		if err := s.scanUsage(ctx, chunk, true); err != nil {
			return err
		}
		for _, u := range chunk {
			if !slices.Contains(s.disks.Retiring(), v) {
				return errors.New("the retirement has ended")
			}
			n, err := s.evacuateFile(ctx, u, corrupt)
			if unreadable += n; errors.Is(err, errOnlyCopy) {
				kept = err
			} else if err != nil {
				return err
			}
		}
	}
	if unreadable > 0 {
		return fmt.Errorf("%s on it cannot be read, and must first be fetched from other peers or removed with 'cluster-ctl ipfs gc'",
			english.Plural(unreadable, "block", ""))
	}
	return kept
}

// rescan indexes the unparsed packs again, because a read may have failed the first time. It marks those
// for which that fails, and returns one of the errors.
func (s *Store) rescan(files []*usage) (failed error) {
	for _, u := range files {
		if !s.isUnparsed(u.file) {
			continue
		}
		if err := s.indexFile(u.on, u.file); err != nil {
			u.unscanned = true
			failed = fmt.Errorf("%s: %w; if other peers have its blocks, retire the disk with --force", pathOn(u.on, u.file), err)
		}
	}
	return failed
}

func (s *Store) isUnparsed(number uint64) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.unparsed[number]
}

func (s *Store) filesOn(v *diskset.Volume) (files []*usage) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for number, f := range s.sealed {
		if f.on == v {
			files = append(files, &usage{file: number, on: v, size: f.size})
		}
	}
	return files
}

// evacuateFile moves the blocks of one pack, and returns how many it could not read.
func (s *Store) evacuateFile(ctx context.Context, u *usage, corrupt Corruption) (unreadable int, err error) {
	unlock, err := s.lockCompaction(ctx)
	if err != nil {
		return 0, err
	}
	defer unlock()
	if s.volumeOf(u.file) != u.on { // GC has removed it, or the disk was fenced
		return 0, u.on.Err()
	}
	if uint64(u.used) > s.disks.Available() {
		return 0, api.Errorf(api.CodeNoSpace, "the other disks are full; free some space or add a disk")
	}
	for _, key := range s.inFileOrder(u) {
		if corrupt.Check(key) != nil {
			unreadable++
			continue
		}
		err := corrupt.RecordUnreadable(ctx, s.moveBlocks(ctx, u.file, []ds.Key{key}))
		if _, ok := errors.AsType[*UnreadableError](err); ok {
			unreadable++
		} else if err != nil {
			return 0, err
		}
	}
	if unreadable > 0 || u.unscanned {
		return unreadable, s.Sync(ctx)
	}
	return 0, s.release(ctx, u, !s.isUnparsed(u.file) && u.on.Writable())
}

// inFileOrder returns the blocks that are still in a pack by their offsets, so that the pack is read
// sequentially and related blocks stay together. release notices a block whose lookup fails here.
func (s *Store) inFileOrder(u *usage) []ds.Key {
	offsets := map[ds.Key]int64{}
	var blocks []ds.Key
	for _, key := range u.blocks {
		if at, err := s.find(key); err == nil && at.file == u.file {
			offsets[key], blocks = at.offset, append(blocks, key)
		}
	}
	slices.SortFunc(blocks, func(a, b ds.Key) int { return cmp.Compare(offsets[a], offsets[b]) })
	return blocks
}
