package blockrepo

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

const (
	// Space is short if less than 1/shortShare of the capacity is free, but at least a pack and at most maxShort bytes.
	shortShare, maxShort = 10, 16 << 30
	// A thorough reclamation leaves at most 1/leftoverShare of the database as garbage.
	leftoverShare = 100
	// Tables of more than slicedTableBytes are compacted in parts, because a compaction keeps its input until it ends.
	slicedTableBytes = 128 << 20
	// Pebble is taken to have nothing to do after idlePolls checks, reclaimPoll apart.
	idlePolls, reclaimPoll = 20, 10 * time.Millisecond
	// maxReclaimStall ends the wait for a Pebble that is busy but frees nothing, as under steady adds.
	maxReclaimStall = 30 * time.Second
)

// Short reports whether the store has packs and so little free space that FreeSpace is worth its cost.
func (s *Store) Short(ctx context.Context) bool { return s.disks != nil && s.isShort(ctx, 1) }

func (s *Store) isShort(ctx context.Context, times uint64) bool {
	s.space.Invalidate()
	free, err := s.space.Free(ctx)
	used, usageErr := s.DiskUsage(ctx)
	return err == nil && usageErr == nil && free < times*min(max((used+free)/shortShare, uint64(s.disks.store.limits.PackBytes)), maxShort)
}

// isFull reports whether at most a pack is free.
func (s *Store) isFull(ctx context.Context) bool {
	s.space.Invalidate()
	free, err := s.space.Free(ctx)
	return err == nil && free <= uint64(s.disks.store.limits.PackBytes)
}

// FreeSpace is CollectGarbage for a store that is Short. It also compacts packs with little garbage, until twice as much
// is free as counts as short, and leaves almost no garbage in the database.
func (s *Store) FreeSpace(ctx context.Context) error {
	h := s.disks.store
	err := h.collect(ctx, &pack.Shortage{Ended: func() bool { return !s.isShort(ctx, 2) }, Full: func() bool { return s.isFull(ctx) },
		Room: s.space.onDisks, Corrupt: s.corrupt})
	return pack.JoinFailures(err, h.db.reclaimBlocks(ctx, pebbledb.Bytes(h.db.DB)/leftoverShare))
}

// reclaimBlocks returns the space of deleted blocks to the disk, except for up to leave bytes. Compacting the tables
// only tells Pebble which values are unused. It then rewrites their blob files in the background, one at a time.
func (s *pebbleStore) reclaimBlocks(ctx context.Context, leave uint64) error {
	select {
	case s.reclaiming <- struct{}{}:
		defer func() { <-s.reclaiming }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	before := s.DB.Metrics()
	s.blobTarget.Store(new(float64(leave) / float64(before.BlobFiles.ValueSize+1)))
	defer s.blobTarget.Store(nil)
	from := "/blocks/"
	for next := 'B'; next <= 'P' && before.Total().TablesSize > slicedTableBytes; next++ {
		to := fmt.Sprintf("%s%c", sha256KeyPrefix, next)
		if err := s.compactRange(ctx, from, to); err != nil {
			return err
		}
		from = to
	}
	if err := s.compactRange(ctx, from, "/blocks0"); err != nil {
		return err
	}
	_ = s.DB.NewSnapshot().Close() // makes Pebble look for work even if the tables needed none
	return awaitReclaimed(ctx, leave, s.reclaimState)
}

// reclaimState is the progress of Pebble's background work.
type reclaimState struct {
	garbage, obsolete uint64 // bytes in blob files, and of files that are about to be removed
	busy              bool
}

func (s *pebbleStore) reclaimState() reclaimState {
	m := s.DB.Metrics()
	return reclaimState{
		garbage:  m.BlobFiles.ValueSize - m.BlobFiles.ReferencedValueSize,
		obsolete: m.BlobFiles.ObsoleteSize + m.Table.ObsoleteSize,
		busy:     m.Compact.NumInProgress > 0 && time.Since(time.Unix(0, s.fs.lastFailure.Load())) > 2*diskFullRetry,
	}
}

// awaitReclaimed waits until at most leave bytes are garbage, Pebble is idle, or the garbage has stopped falling.
func awaitReclaimed(ctx context.Context, leave uint64, state func() reclaimState) error {
	least, fellAt := uint64(math.MaxUint64), time.Now()
	for idle := 0; idle < idlePolls && time.Since(fellAt) < maxReclaimStall; idle++ {
		now := state()
		if now.garbage <= leave && now.obsolete == 0 {
			break
		}
		if now.garbage < least {
			least, fellAt = now.garbage, time.Now()
		}
		if now.busy {
			idle = 0
		}
		if !backoff.Sleep(ctx, reclaimPoll) {
			return context.Cause(ctx)
		}
	}
	return nil
}
