package blockrepo

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/datastore/dshelp"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/ipfs/kubo/repo"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// Store wraps Kubo's datastore. It refuses block writes when space is short, because Pebble exits
// if a log write fails and Kubo does not enforce StorageMax. Metadata writes always pass, so
// unpinning and GC keep working. Get verifies blocks against their CIDs.
type Store struct {
	repo.Datastore
	space     *Space
	corrupt   *CorruptBlocks
	disks     *Disks // may be nil
	pinFilter pinFilter
	sharedLog bool // see SharedLog
	rereads   rereads
	uses      atomic.Uint64 // see Uses
	hidden    atomic.Pointer[ds.Key]
	arrivals  atomic.Pointer[Arrivals]
}

// NewStore adds space limits and block verification to a datastore that Kubo has opened. See
// Store.SharedLog for sharedLog.
func NewStore(inner repo.Datastore, space *Space, corrupt *CorruptBlocks, sharedLog bool) *Store {
	s := &Store{Datastore: inner, space: space, corrupt: corrupt, sharedLog: sharedLog}
	if sharedLog {
		s.disks = findDisks(inner, corrupt)
	}
	if s.disks != nil {
		corrupt.limit = s.disks.store.limits.LostBlocks
	}
	if s.disks != nil && s.disks.Listed() {
		space.packDisks = s.disks.Spaces
	}
	if s.disks != nil && s.disks.Len() > 0 {
		corrupt.absentDisks = s.disks.Absent
	}
	return s
}

// SharedLog reports whether blocks and metadata share a write-ahead log, so that one sync makes
// both durable.
func (s *Store) SharedLog() bool { return s.sharedLog }

// Corrupt returns the store's set of corrupt blocks.
func (s *Store) Corrupt() *CorruptBlocks { return s.corrupt }

// dirtyKey is the flag that Kubo's pinner sets before a change and clears after a flush, each time
// with a sync.
var dirtyKey = ds.NewKey("/pins/state/dirty")

// Sync implements ds.Datastore. With a shared log it skips the syncs of dirtyKey: the log preserves
// the order of writes, so the pinner's flush is enough.
func (s *Store) Sync(ctx context.Context, key ds.Key) error {
	if s.sharedLog && key == dirtyKey {
		return nil
	}
	return WrapDiskFull(s.Datastore.Sync(ctx, key))
}

func isBlock(key ds.Key) bool { return strings.HasPrefix(key.String(), "/blocks/") }

func (s *Store) Put(ctx context.Context, key ds.Key, value []byte) error {
	if isBlock(key) {
		s.countUse(ctx)
		var needs writeSize
		needs.add(len(value))
		written, err := s.admit(ctx, needs, s.corrupt.Check(key) != nil, key)
		if err != nil {
			// Kubo rewrites existing blocks, such as the MFS root when it closes. That needs no space.
			if has, _ := s.Has(ctx, key); has {
				return nil
			}
			return err
		}
		defer written()
		defer s.noteArrivals(key)
	} else if _, ok := pinPrefix(key.String()); ok {
		defer s.pinFilter.beginWrite(key.String())()
	}
	if err := s.Datastore.Put(ctx, key, value); err != nil || !isBlock(key) {
		return WrapDiskFull(err)
	}
	return s.corrupt.markRepaired(ctx, key)
}

// admit is Space.admit, but also counts a write as a repair if all its blocks were in missing packs. Those
// may have no record, and are looked up only after a refusal.
func (s *Store) admit(ctx context.Context, needs writeSize, repair bool, blocks ...ds.Key) (written func(), err error) {
	written, err = s.space.admit(ctx, needs, repair)
	if err == nil || repair || slices.ContainsFunc(blocks, func(block ds.Key) bool { return !s.disks.InMissingPack(block) }) {
		return written, err
	}
	return s.space.admit(ctx, needs, true)
}

func (s *Store) Delete(ctx context.Context, key ds.Key) error {
	if err := s.Datastore.Delete(ctx, key); err != nil || !isBlock(key) {
		return WrapDiskFull(err)
	}
	return s.corrupt.markRepaired(ctx, key)
}

// Hide makes Get report one metadata key as not found until reveal is called. The value stays on disk.
func (s *Store) Hide(key ds.Key) (reveal func()) {
	s.hidden.Store(&key)
	return func() { s.hidden.Store(nil) }
}

// Get implements ds.Datastore. It verifies blocks against their keys.
func (s *Store) Get(ctx context.Context, key ds.Key) ([]byte, error) {
	if !isBlock(key) {
		if hidden := s.hidden.Load(); hidden != nil && *hidden == key {
			return nil, ds.ErrNotFound
		}
		return s.Datastore.Get(ctx, key)
	}
	value, err := s.getBlock(ctx, key, pack.Verify)
	if err == nil {
		s.corrupt.verified.Add(1)
		s.noteArrivals(key)
	}
	return value, err
}

// GetUnverified reads a block without hashing it. The receiver must verify it.
func (s *Store) GetUnverified(ctx context.Context, block ds.Key) ([]byte, error) {
	return s.getBlock(ctx, block, func(ds.Key, []byte) error { return nil })
}

// getBlock reads a block and validates it with check.
func (s *Store) getBlock(ctx context.Context, key ds.Key, check func(ds.Key, []byte) error) ([]byte, error) {
	s.countUse(ctx)
	var value []byte
	err := s.readBlock(ctx, key, func() (err error) {
		if value, err = s.Datastore.Get(ctx, key); err == nil {
			err = check(key, value)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	if value == nil {
		value = []byte{}
	}
	return value, nil
}

// IsLeaf is LeafSize without the size.
func (s *Store) IsLeaf(_ context.Context, block ds.Key) bool {
	_, leaf := s.LeafSize(block)
	return leaf
}

// LeafSize returns the size of a dag-pb block that is in a pack and has no links, without verifying it.
// False means unknown; a block in the database is as cheap to read.
func (s *Store) LeafSize(block ds.Key) (size int, leaf bool) {
	if packs := s.packs(); packs != nil && s.corrupt.Check(block) == nil {
		return packs.LeafSize(block)
	}
	return 0, false
}

// IndexScans is pack.Store.IndexScans.
func (s *Store) IndexScans() int64 {
	if packs := s.packs(); packs != nil {
		return packs.IndexScans()
	}
	return 0
}

// packs returns the store's packs, or nil if it has none.
func (s *Store) packs() *pack.Store {
	if s.disks == nil {
		return nil
	}
	return s.disks.store.packs.Load()
}

// GetSize implements ds.Datastore. It does not verify blocks.
func (s *Store) GetSize(ctx context.Context, key ds.Key) (int, error) {
	if !isBlock(key) {
		return s.Datastore.GetSize(ctx, key)
	}
	size := -1
	err := s.readBlock(ctx, key, func() (err error) {
		size, err = s.Datastore.GetSize(ctx, key)
		return err
	})
	if err != nil {
		return -1, err
	}
	return max(size, 0), nil
}

// Has implements ds.Datastore. Corrupt blocks count as absent, and the empty block as present.
func (s *Store) Has(ctx context.Context, key ds.Key) (bool, error) {
	if !isBlock(key) {
		return s.Datastore.Has(ctx, key)
	}
	has := false
	err := s.readBlock(ctx, key, func() (err error) {
		has, err = s.Datastore.Has(ctx, key)
		return err
	})
	if err == nil && !has {
		has = isEmptyBlock(key)
	}
	if IsMissing(err) {
		return false, nil
	}
	return has, err
}

// emptySHA256Key is the key of the empty block under SHA-256, which nearly all CIDs use, and
// sha256KeyPrefix is how all SHA-256 keys begin.
var (
	emptySHA256Key  = Key(dag.EmptyRaw).String()
	sha256KeyPrefix = emptySHA256Key[:len("/blocks/CIQ")]
)

// isEmptyBlock reports whether a key is that of the zero-length block. It runs for every missing
// block, hence the fast path.
func isEmptyBlock(block ds.Key) bool {
	key := block.String()
	if len(key) == len(emptySHA256Key) && strings.HasPrefix(key, sha256KeyPrefix) {
		return key == emptySHA256Key
	}
	c, ok := pack.CidOf(block)
	return ok && dag.IsEmpty(c)
}

// readBlock calls read and records corruption. It retries once first, because the disk error may be
// transient or the block may just have been repaired.
func (s *Store) readBlock(ctx context.Context, key ds.Key, read func() error) (err error) {
	defer recoverClosed(&err)
	if err = s.checkRecord(ctx, key); err == nil {
		err = read()
		if errors.Is(err, ds.ErrNotFound) && isEmptyBlock(key) {
			return nil // the empty block is always present
		}
		if err == nil || errors.Is(err, ds.ErrNotFound) {
			return err
		}
		if errors.Is(err, syscall.EIO) || errors.Is(err, pack.ErrHashMismatch) {
			err = read()
		}
		if err != nil && !errors.Is(err, ds.ErrNotFound) {
			err = s.corrupt.recordReadError(ctx, key, err)
		}
	}
	if err == nil || errors.Is(err, ds.ErrNotFound) {
		return err
	}
	notifyReadWatch(ctx, key, err, (*s.corrupt.online.Load())())
	return err
}

// recoverClosed converts Pebble's panic on a read after Close to an error. Bitswap causes such
// reads for blocks that arrive while the node closes.
func recoverClosed(err *error) {
	r := recover()
	if r == nil {
		return
	}
	closed, ok := r.(error)
	if !ok || !errors.Is(closed, pebble.ErrClosed) {
		panic(r)
	}
	*err = errStoreClosed
}

func (s *Store) Batch(ctx context.Context) (ds.Batch, error) {
	b, err := s.Datastore.Batch(ctx)
	if err != nil {
		return nil, err
	}
	return &guardedBatch{blockBatch: blockBatch{Batch: b}, store: s}, nil
}

// DiskUsage forwards the optional ds.PersistentDatastore method.
func (s *Store) DiskUsage(ctx context.Context) (uint64, error) {
	return ds.DiskUsage(ctx, s.Datastore)
}

// guardedBatch applies the space limits to a batch. Puts that overwrite corrupt blocks go to a
// batch of their own.
type guardedBatch struct {
	blockBatch
	store   *Store
	pins    []string    // entries of the pinner's indexes
	repairs *blockBatch // nil unless a corrupt block is overwritten
	deletes bool        // deletes a block, so later puts must not be reordered
}

// blockBatch is a datastore batch that tracks the keys of its blocks and the space that they need.
type blockBatch struct {
	ds.Batch
	needs  writeSize
	blocks []ds.Key // written or deleted
}

func (b *guardedBatch) Put(ctx context.Context, key ds.Key, value []byte) error {
	if !isBlock(key) {
		if _, ok := pinPrefix(key.String()); ok {
			b.pins = append(b.pins, key.String())
		}
		return b.Batch.Put(ctx, key, value)
	}
	to := &b.blockBatch
	if !b.deletes && b.store.corrupt.Check(key) != nil {
		if b.repairs == nil {
			inner, err := b.store.Datastore.Batch(ctx)
			if err != nil {
				return err
			}
			b.repairs = &blockBatch{Batch: inner}
		}
		to = b.repairs
	}
	to.needs.add(len(value))
	to.blocks = append(to.blocks, key)
	return to.Put(ctx, key, value)
}

func (b *guardedBatch) Delete(ctx context.Context, key ds.Key) error {
	if isBlock(key) {
		b.blocks, b.deletes = append(b.blocks, key), true
	}
	return b.Batch.Delete(ctx, key)
}

// Commit writes the replacements of corrupt blocks first, because they may fit when the rest does not.
func (b *guardedBatch) Commit(ctx context.Context) error {
	b.store.countUse(ctx)
	if len(b.pins) > 0 {
		defer b.store.pinFilter.beginWrite(b.pins...)()
	}
	if b.repairs != nil {
		if err := b.commit(ctx, b.repairs, true); err != nil {
			return err
		}
	}
	return b.commit(ctx, &b.blockBatch, false)
}

func (b *guardedBatch) commit(ctx context.Context, part *blockBatch, repair bool) error {
	if part.needs.blocks > 0 {
		written, err := b.store.admit(ctx, part.needs, repair, part.blocks...)
		if err != nil {
			return err
		}
		defer written()
		defer b.store.noteArrivals(part.blocks...)
	}
	if err := part.Commit(ctx); err != nil {
		return WrapDiskFull(err)
	}
	return b.store.corrupt.markRepaired(ctx, part.blocks...)
}

// RepoIDKey is the datastore key of the repository's random ID. A missing ID means that the blocks
// may be lost too.
var RepoIDKey = ds.NewKey("/holdfast/repository")

// Key returns the datastore key of a block.
func Key(c cid.Cid) ds.Key {
	return blockstore.BlockPrefix.Child(dshelp.MultihashToDsKey(c.Hash()))
}

// WriteSynced writes a value durably.
func WriteSynced(ctx context.Context, store ds.Datastore, key ds.Key, value []byte) error {
	if err := store.Put(ctx, key, value); err != nil {
		return err
	}
	return store.Sync(ctx, key)
}

// Scan yields the results of a query. An error ends the sequence.
func Scan(ctx context.Context, store ds.Read, q query.Query) iter.Seq2[query.Entry, error] {
	return func(yield func(query.Entry, error) bool) {
		results, err := store.Query(ctx, q)
		if err != nil {
			yield(query.Entry{}, err)
			return
		}
		defer results.Close()
		for r, more := results.NextSync(); more; r, more = results.NextSync() {
			if !yield(r.Entry, r.Error) || r.Error != nil {
				return
			}
		}
	}
}
