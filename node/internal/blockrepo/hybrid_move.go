package blockrepo

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

const (
	// Queued blocks are moved once they fill 1/moveShare of a pack. Most are then still in the memtable, and
	// so never reach a table.
	moveShare = 32
	// A migration reclaims the database's space after each step: 1/stepShare of the repository, or a pack if that is more.
	// It leaves as much again as garbage.
	stepShare = 32
)

// moveQueue lists blocks that are in the database and belong in a pack, in the order for that pack. It is
// not stored, because the database is a valid place for any block; Migrate finds those that remain.
type moveQueue struct {
	// lock is held during a move and during a deletion, so that a move cannot restore a deleted block.
	lock     chan struct{}
	moves    atomic.Uint64 // grows before blocks leave the database; see readMovable
	step     atomic.Int64  // bytes that Migrate may still move in its current step
	migrated atomic.Uint64 // bytes that Migrate has queued since the database's space was last reclaimed

	mu    sync.Mutex
	keys  []ds.Key
	bytes int64
}

func (q *moveQueue) add(key ds.Key, size int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.keys, q.bytes = append(q.keys, key), q.bytes+int64(size)
}

// take empties the queue if it has at least minBytes.
func (q *moveQueue) take(minBytes int64) (keys []ds.Key) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes >= minBytes {
		keys, q.keys, q.bytes = q.keys, nil, 0
	}
	return keys
}

func (q *moveQueue) acquire() (release func()) {
	q.lock <- struct{}{}
	return func() { <-q.lock }
}

// readMovable calls read, which looks in the packs and then in the database. It does so again if the
// block may have moved in between.
func readMovable[V any](s *hybridStore, read func() (V, error)) (none V, _ error) {
	if !s.reads.enter() {
		return none, errStoreClosed
	}
	defer s.reads.leave()
	for {
		before := s.toMove.moves.Load()
		if value, err := read(); !errors.Is(err, ds.ErrNotFound) || s.toMove.moves.Load() == before {
			return value, err
		}
	}
}

// moveIfDue moves the queued blocks if there are enough. After an error they stay in the database.
func (s *hybridStore) moveIfDue(ctx context.Context) error {
	return s.moveKeys(ctx, s.toMove.take(s.limits.PackBytes/moveShare))
}

// moveKeys moves those of the blocks that are intact in the database, and counts the outcome.
func (s *hybridStore) moveKeys(ctx context.Context, keys []ds.Key) error {
	if len(keys) == 0 {
		return nil
	}
	packs, err := s.ensurePacks()
	if err != nil {
		s.migration.add(0, len(keys), err)
		return err
	}
	defer s.toMove.acquire()()
	var blocks []pack.Change
	for _, key := range keys {
		if data, err := s.db.Get(ctx, key); err == nil && pack.Verify(key, data) == nil {
			blocks = append(blocks, pack.Change{Key: key, Data: data})
		}
	}
	writer := new(writescope.Scope)
	defer writer.End()
	moved, err := s.move(writer.In(ctx), packs, blocks)
	s.migration.add(moved, len(blocks)-moved, err)
	return err
}

// move writes blocks to the packs and deletes them from the database. The deletions follow the index
// entries in the log, so a crash leaves one copy or both.
func (s *hybridStore) move(ctx context.Context, packs *pack.Store, blocks []pack.Change) (moved int, _ error) {
	losses := s.disks.Losses()
	if err := errors.Join(packs.Apply(ctx, blocks), packs.Sync(ctx)); err != nil || s.disks.Losses() != losses {
		return 0, err
	}
	var changes []change
	blocks = slices.DeleteFunc(blocks, func(b pack.Change) bool { _, err := packs.Size(b.Key); return err != nil })
	for _, b := range blocks {
		changes = append(changes, change{key: b.Key.Bytes()})
	}
	s.toMove.moves.Add(1)
	if err := commit(s.db.DB, changes); err != nil {
		return 0, err
	}
	if s.disks.Losses() == losses {
		return len(blocks), nil
	}
	// A disk was lost just now, and the search for its blocks may have found these in the database.
	for i, b := range blocks {
		changes[i].value = b.Data
	}
	return 0, commit(s.db.DB, changes)
}

// smallPackedKey exists once small blocks were allowed in packs. The cluster version alone does not show
// that, because after a crash the pinset can have an earlier one until it has replayed the log.
var smallPackedKey = ds.NewKey("/holdfast/small-blocks-in-packs")

// PackSmallBlocksIf keeps small blocks in the database until allowed has returned true once, in this run or an
// earlier one. A nil function allows them. Call it before s is used.
func (s *Store) PackSmallBlocksIf(allowed func() bool) {
	if s.disks != nil {
		h := s.disks.store
		_, err := h.db.get(smallPackedKey)
		h.packsSmall = allowed
		h.smallPacked.Store(err == nil)
	}
}

// mayPackSmall reports whether small blocks may go to packs, and stores the first yes.
func (s *hybridStore) mayPackSmall() bool {
	if s.forKubo || s.packsSmall == nil || s.smallPacked.Load() {
		return !s.forKubo
	}
	allowed := s.packsSmall()
	if allowed && s.db.DB.Set(smallPackedKey.Bytes(), nil, pebble.Sync) == nil {
		s.smallPacked.Store(true)
	}
	return allowed
}

// Migrate moves a block to a pack if it is in the database and belongs in one, as the small blocks of earlier
// releases do. Blocks are packed in the order of the calls. It fails and changes nothing if adds need the space.
func (s *Store) Migrate(ctx context.Context, key ds.Key) error {
	if s.disks == nil || s.disks.store.forKubo {
		return nil
	}
	h := s.disks.store
	data, err := h.db.Get(ctx, key)
	if errors.Is(err, ds.ErrNotFound) || err == nil && !h.belongsInPack(data) {
		return nil
	}
	if err != nil || !h.mayPack(data) {
		h.migration.add(0, 1, cmp.Or(err, errVersionTooLow))
		return err
	}
	if err := s.admitMigration(ctx, int64(len(data))); err != nil {
		h.migration.add(0, 1, err)
		return err
	}
	h.toMove.add(key, len(data))
	h.toMove.migrated.Add(uint64(len(data)))
	return h.moveIfDue(ctx)
}

var errMigrationPaused = api.Errorf(api.CodeNoSpace, "the remaining space is kept for new content; free some space, raise ipfs.storage_max or add a disk")

// admitMigration counts bytes against the current step, or else reclaims the space of that step and starts the next.
func (s *Store) admitMigration(ctx context.Context, bytes int64) error {
	h := s.disks.store
	if spare, err := s.spare(ctx); err != nil || spare > 0 && h.toMove.step.Add(-bytes) >= 0 {
		return err
	}
	h.toMove.step.Store(0)
	step, err := s.stepSize(ctx)
	if err == nil && h.toMove.migrated.Load() > min(step/2, pebbledb.Bytes(h.db.DB)/leftoverShare) {
		if err = s.reclaimMigrated(ctx, step); err == nil {
			step, err = s.stepSize(ctx)
		}
	}
	if err != nil {
		return err
	}
	// Each step compacts the tables, so tiny ones would cost too much.
	if step < max(uint64(h.limits.PackBytes)/8, pebbledb.Bytes(h.db.DB)/(8*stepShare)) {
		return errMigrationPaused
	}
	h.toMove.step.Store(int64(step) - bytes)
	return nil
}

// spare returns the bytes that a migration may use. It leaves a pack to adds.
func (s *Store) spare(ctx context.Context) (uint64, error) {
	free, err := s.space.forMigration(ctx)
	return free - min(free, uint64(s.disks.store.limits.PackBytes)), err
}

func (s *Store) stepSize(ctx context.Context) (uint64, error) {
	spare, err := s.spare(ctx)
	used, usageErr := s.DiskUsage(ctx)
	return min(max(used/stepShare, uint64(s.disks.store.limits.PackBytes)), spare/2), errors.Join(err, usageErr)
}

// reclaimMigrated moves the queued blocks, and frees the space of all moved ones except for up to leave bytes.
func (s *Store) reclaimMigrated(ctx context.Context, leave uint64) error {
	h := s.disks.store
	defer s.space.Invalidate()
	h.toMove.migrated.Store(0)
	_ = h.moveKeys(ctx, h.toMove.take(0)) // the tally has the error
	return h.db.reclaimBlocks(ctx, leave)
}
