package blockrepo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// VerifyPacks implements packscrub.Packs.Verify.
func (s *Store) VerifyPacks(ctx context.Context, pass packscrub.Pass) error {
	if s.disks != nil {
		if s.disks.store.migration.begin(pass.Round) {
			s.tidyDatabase(ctx) // an interrupted migration may hold the space that this round needs
		}
		s.disks.store.mayPackSmall() // so that the round migrates after a crash too
	}
	packs := s.packs()
	if packs == nil {
		return nil
	}
	return packs.VerifyPacks(ctx, pass, func(block ds.Key) {
		if s.corrupt.Check(block) == nil {
			pass.Corrupt()
			_, _ = s.Get(ctx, block) // records it, unless it was repaired or deleted meanwhile
		}
	})
}

var errVersionTooLow = fmt.Errorf("the cluster version was below %d; upgrade all peers and unset cluster.hold_version", api.PromisesSince)

// migrationTally counts the moves from the database to packs since a round began or the store was opened.
type migrationTally struct {
	mu          sync.Mutex
	round       packscrub.Round
	moved, left int
	reason      error // the latest for which blocks were left
}

// begin reports whether the round is new.
func (t *migrationTally) begin(round packscrub.Round) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.round == round {
		return false
	}
	t.round, t.moved, t.left, t.reason = round, 0, 0, nil
	return true
}

func (t *migrationTally) add(moved, left int, reason error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.moved, t.left, t.reason = t.moved+moved, t.left+left, cmp.Or(reason, t.reason)
}

// tidyDatabase frees the space of migrated blocks, also of those that an earlier run or release moved.
// The few recent blocks that any scrub moves are not worth that.
func (s *Store) tidyDatabase(ctx context.Context) {
	h := s.disks.store
	h.toMove.step.Store(0)
	leave := pebbledb.Bytes(h.db.DB) / leftoverShare
	if migrated := h.toMove.migrated.Load(); migrated <= leave && !h.db.needsCompaction() && h.db.reclaimState().garbage <= 2*leave {
		if migrated > 0 {
			_ = h.moveKeys(ctx, h.toMove.take(0)) // the tally has the error
		}
		return
	}
	if err := s.reclaimMigrated(ctx, leave); err != nil && ctx.Err() == nil {
		s.corrupt.logger.Warn("cannot free the space of migrated blocks in the database; a later GC does", "error", err)
	}
}

// EndRound implements packscrub.Packs.EndRound.
func (s *Store) EndRound(ctx context.Context) {
	if s.disks == nil {
		return
	}
	h := s.disks.store
	s.tidyDatabase(ctx)
	t, allowed := &h.migration, h.mayPackSmall()
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case h.forKubo:
		s.corrupt.logger.Info("the scrub did not migrate blocks to packs, so that Kubo can read them; set ipfs.convert_repo to migrate them")
	case t.left > 0:
		s.corrupt.logger.Info("the scrub could not migrate all blocks to packs; the next one tries again",
			"moved", t.moved, "left", t.left, "reason", cmp.Or(t.reason, errors.New("a disk failed")))
	case allowed:
		s.corrupt.logger.Info("the scrub left no blocks to migrate to packs", "moved", t.moved)
	}
}

// VerifiedSize is pack.Verified.Size, except for blocks that were found corrupt since.
func (s *Store) VerifiedSize(in *pack.Verified, block ds.Key) (size int, leaf, ok bool) {
	if packs := s.packs(); packs != nil && s.corrupt.Check(block) == nil {
		return in.Size(packs, block)
	}
	return 0, false, false
}

// Uses implements packscrub.Packs.Uses.
func (s *Store) Uses() uint64 { return s.uses.Load() }

func (s *Store) countUse(ctx context.Context) {
	if packscrub.CheckOf(ctx) == nil {
		s.uses.Add(1)
	}
}
