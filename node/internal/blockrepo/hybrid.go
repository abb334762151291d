package blockrepo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/errors/oserror"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/kubo/repo"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

const (
	// largeBlockSize is the size from which a block, or a write of several, goes straight to an
	// append-only pack file, where it is written only once.
	largeBlockSize = 64 << 10
	// A block of at most 1/tinyShare of that, 512 bytes, stays in the database.
	tinyShare = 128
	// These suffixes are appended to the database path. legacySuffix names the database that held large
	// blocks before packs existed; it is still read, but gets no new blocks.
	packsSuffix, legacySuffix = "-packs", "-unlogged"
)

// hybridStore is the datastore of a Pebble repository: a database with a write-ahead log, plus
// packs for most blocks, created on first use.
//
// A packed block can be lost in a crash until the packs are synced. Metadata may refer to blocks, so
// it is written only after all earlier blocks are durable. This gives the ordering of a single log:
// metadata that survives a crash has its blocks.
type hybridStore struct {
	fs     vfs.FS
	path   string // directory of the database
	db     *pebbleStore
	legacy *pebbleStore // may be nil

	disks  *diskset.Set
	limits nodeseam.Limits // none is zero
	toMove moveQueue

	packsSmall  func() bool // nil means always
	smallPacked atomic.Bool // smallPackedKey is stored
	migration   migrationTally
	forKubo     bool // see Store.KeepReadableByKubo

	openMu sync.Mutex
	closed bool
	packs  atomic.Pointer[pack.Store] // nil until packs exist
	reads  readGate
}

// openHybrid opens or creates the database at path, and opens its packs if there are any.
func openHybrid(fs vfs.FS, path string, cacheSize, packBytes int64) (*hybridStore, error) {
	return openLimited(fs, path, cacheSize, nodeseam.Limits{PackBytes: packBytes})
}

// OpenOn opens the datastore of a Pebble repository, whose database is at path on fs.
func OpenOn(fs vfs.FS, path string, limits nodeseam.Limits) (repo.Datastore, error) {
	return openLimited(fs, path, 0, limits)
}

func openLimited(fs vfs.FS, path string, cacheSize int64, limits nodeseam.Limits) (*hybridStore, error) {
	limits.PackBytes = cmp.Or(limits.PackBytes, pack.FileBytes)
	limits.LargeBlockBytes = cmp.Or(limits.LargeBlockBytes, largeBlockSize)
	limits.LostBlocks = cmp.Or(limits.LostBlocks, maxCorruptBlocks)
	disks, err := diskset.Load(fs, fs.PathDir(path), path+packsSuffix)
	if err != nil {
		return nil, err
	}
	db, err := openStore(fs, path, cacheSize)
	if err != nil {
		return nil, err
	}
	s := &hybridStore{fs: fs, path: path, db: db, disks: disks, limits: limits, toMove: moveQueue{lock: make(chan struct{}, 1)}}
	legacy, err := s.exists(legacySuffix)
	if legacy && err == nil {
		s.legacy, err = openStore(fs, path+legacySuffix, 0)
	}
	packs, statErr := legacy || disks.Len() > 0, error(nil)
	if !packs {
		packs, statErr = s.exists(packsSuffix)
	}
	if err = errors.Join(err, statErr); packs && err == nil {
		if _, err = s.ensurePacks(); err == nil {
			err = s.checkForeignPacks(context.Background())
		}
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *hybridStore) exists(suffix string) (bool, error) {
	_, err := s.fs.Stat(s.path + suffix)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// ensurePacks returns the pack store, creating it if necessary.
func (s *hybridStore) ensurePacks() (*pack.Store, error) {
	if p := s.packs.Load(); p != nil {
		return p, nil
	}
	s.openMu.Lock()
	defer s.openMu.Unlock()
	if p := s.packs.Load(); p != nil {
		return p, nil
	}
	if s.closed {
		return nil, errStoreClosed
	}
	if err := atomicfile.MakeDir(s.fs, s.path+packsSuffix); err != nil {
		return nil, err
	}
	p, err := pack.Open(s.disks, s.db.DB, s.limits.PackBytes)
	if err != nil {
		return nil, err
	}
	id, err := s.previousID()
	if err == nil {
		err = s.setID(id)
	}
	if err != nil && !errors.Is(err, ds.ErrNotFound) {
		return nil, errors.Join(err, p.Close())
	}
	s.packs.Store(p)
	return p, nil
}

// A repository with packs stores its ID under packedIDKey instead of RepoIDKey, and one with the
// legacy database used legacyIDKey. An older release therefore finds no ID, treats the repository
// as new and checks all pins, instead of assuming that it has blocks it cannot read.
//
// hasLegacyKey exists while the legacy database may hold blocks. The ID is invalid if that database is
// missing.
var (
	packedIDKey  = ds.NewKey("/holdfast/repository-with-packs")
	legacyIDKey  = ds.NewKey("/holdfast/repository-of-two")
	hasLegacyKey = ds.NewKey("/holdfast/repository-has-former")
)

// previousID returns the repository ID that was stored before the repository had packs.
func (s *hybridStore) previousID() ([]byte, error) {
	id, err := s.db.get(RepoIDKey)
	if s.legacy == nil || !errors.Is(err, ds.ErrNotFound) {
		return id, err
	}
	if id, err = s.db.get(legacyIDKey); err != nil {
		return nil, err
	}
	if other, err := s.legacy.get(RepoIDKey); err != nil || !bytes.Equal(id, other) {
		return nil, errors.Join(err, ds.ErrNotFound)
	}
	return id, nil
}

func (s *hybridStore) idFile() string { return s.fs.PathJoin(s.path+packsSuffix, "repository") }

// setID writes the repository ID to the database and the pack directory.
func (s *hybridStore) setID(id []byte) error {
	if err := atomicfile.Replace(s.fs, s.idFile(), id); err != nil {
		return fmt.Errorf("write the repository's ID to the pack directory: %w", err)
	}
	b := s.db.DB.NewBatch()
	defer b.Close()
	legacyErr := b.Delete(hasLegacyKey.Bytes(), nil)
	if s.legacy != nil {
		legacyErr = errors.Join(s.legacy.DB.Set(RepoIDKey.Bytes(), id, pebble.Sync), b.Set(hasLegacyKey.Bytes(), nil, nil))
	}
	err := errors.Join(legacyErr, b.Set(packedIDKey.Bytes(), id, nil),
		b.Delete(RepoIDKey.Bytes(), nil), b.Delete(legacyIDKey.Bytes(), nil), b.Commit(pebble.Sync))
	if err != nil {
		return fmt.Errorf("write the repository's ID: %w", err)
	}
	return nil
}

// repoID returns the repository ID, or ds.ErrNotFound if the database and the packs do not belong together.
func (s *hybridStore) repoID() ([]byte, error) {
	id, err := s.db.get(packedIDKey)
	if err != nil {
		return nil, err
	}
	file, err := s.fs.Open(s.idFile())
	if errors.Is(err, os.ErrNotExist) {
		return nil, ds.ErrNotFound
	}
	if err != nil {
		return nil, fmt.Errorf("read the repository's ID: %w", err)
	}
	defer file.Close()
	other, err := io.ReadAll(file)
	if err != nil {
		return nil, fmt.Errorf("read the repository's ID: %w", err)
	}
	if !bytes.Equal(id, other) {
		return nil, ds.ErrNotFound
	}
	_, err = s.db.get(hasLegacyKey)
	if errors.Is(err, ds.ErrNotFound) && s.legacy == nil {
		return id, nil
	}
	if err != nil || s.legacy == nil {
		return nil, errors.Join(err, ds.ErrNotFound) // the legacy database disappeared or reappeared
	}
	if other, err = s.legacy.get(RepoIDKey); err == nil && !bytes.Equal(id, other) {
		err = ds.ErrNotFound
	}
	return id, err
}

func (s *hybridStore) Get(ctx context.Context, key ds.Key) ([]byte, error) {
	return readMovable(s, func() ([]byte, error) { return s.get(ctx, key) })
}

func (s *hybridStore) get(ctx context.Context, key ds.Key) (value []byte, err error) {
	packs := s.packs.Load()
	if packs != nil && key == RepoIDKey {
		return s.repoID()
	}
	if packs != nil && isBlock(key) {
		if prefetcher, ok := ctx.Value(prefetcherKey{}).(*pack.Prefetcher); ok {
			value, err = prefetcher.Get(packs, key)
		} else {
			value, err = packs.Get(key)
		}
		if err == nil {
			return value, nil
		}
	}
	return readFromDatabases(s, key, err, func(db *pebbleStore) ([]byte, error) { return db.Get(ctx, key) })
}

// prefetcherKey is the context key for the pack.Prefetcher that Get uses.
type prefetcherKey struct{}

// WithPrefetch returns a context that enables read-ahead for one goroutine reading blocks in the
// given order. Call end after the last read.
func WithPrefetch(ctx context.Context, blocks []api.Cid) (_ context.Context, end func()) {
	prefetcher := pack.NewPrefetcher(len(blocks), func(i int) ds.Key { return Key(blocks[i].Cid) })
	return context.WithValue(ctx, prefetcherKey{}, prefetcher), prefetcher.Close
}

func (s *hybridStore) GetSize(ctx context.Context, key ds.Key) (size int, err error) {
	if key == RepoIDKey {
		if found, wanted := ctx.Value(hybridKey{}).(**hybridStore); wanted {
			*found = s
		}
	}
	return readMovable(s, func() (int, error) { return s.size(ctx, key) })
}

func (s *hybridStore) size(ctx context.Context, key ds.Key) (size int, err error) {
	if packs := s.packs.Load(); packs != nil && isBlock(key) {
		if size, err = packs.Size(key); err == nil {
			return size, nil
		}
	}
	size, err = readFromDatabases(s, key, err, func(db *pebbleStore) (int, error) { return db.GetSize(ctx, key) })
	if err != nil {
		return -1, err
	}
	return size, nil
}

// readFromDatabases reads a key that the packs failed to supply with packErr. Blocks are immutable,
// so a copy in a database is valid even if the pack is corrupt.
func readFromDatabases[V any](s *hybridStore, key ds.Key, packs error, read func(*pebbleStore) (V, error)) (value V, err error) {
	if s.legacy != nil && isBlock(key) {
		value, err = read(s.legacy)
		if err == nil {
			return value, nil
		}
		if packs == nil || errors.Is(packs, ds.ErrNotFound) {
			packs = err
		}
	}
	value, err = read(s.db)
	if errors.Is(err, ds.ErrNotFound) && packs != nil {
		err = packs
	}
	return value, err
}

func (s *hybridStore) Has(ctx context.Context, key ds.Key) (bool, error) {
	_, err := s.GetSize(ctx, key)
	if errors.Is(err, ds.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

func (s *hybridStore) Put(ctx context.Context, key ds.Key, value []byte) error {
	if packs := s.packs.Load(); packs != nil && key == RepoIDKey {
		return s.setID(value)
	}
	b := hybridBatch{store: s}
	return errors.Join(b.Put(ctx, key, value), b.Commit(ctx))
}

func (s *hybridStore) Delete(ctx context.Context, key ds.Key) error {
	b := hybridBatch{store: s}
	return errors.Join(b.Delete(ctx, key), b.Commit(ctx))
}

// Batch returns a batch whose database writes are atomic.
func (s *hybridStore) Batch(context.Context) (ds.Batch, error) { return &hybridBatch{store: s}, nil }

// Sync makes all earlier writes durable.
func (s *hybridStore) Sync(ctx context.Context, key ds.Key) error {
	writescope.From(ctx).End()
	if err := s.syncPacks(ctx); err != nil {
		return err
	}
	if p := s.packs.Load(); p != nil {
		p.SyncTimer.Reset()
		return p.Stamped(func() error { return s.db.Sync(ctx, key) })
	}
	return s.db.Sync(ctx, key)
}

func (s *hybridStore) syncPacks(ctx context.Context) error {
	if p := s.packs.Load(); p != nil {
		return p.Sync(ctx)
	}
	return nil
}

// DiskUsage returns the size of the databases and packs in bytes.
func (s *hybridStore) DiskUsage(ctx context.Context) (uint64, error) {
	size, err := s.db.DiskUsage(ctx)
	if s.legacy != nil && err == nil {
		var more uint64
		more, err = s.legacy.DiskUsage(ctx)
		size += more
	}
	if p := s.packs.Load(); p != nil {
		size += p.Bytes()
	}
	return size, err
}

type fullCompactionKey struct{}

// WithFullCompaction returns a context that makes CollectGarbage compact the database too. That is
// worthwhile after many blocks were deleted.
func WithFullCompaction(ctx context.Context) context.Context {
	return context.WithValue(ctx, fullCompactionKey{}, true)
}

// CollectGarbage reclaims the space of deleted blocks. It always compacts the packs, and the
// database if ctx comes from WithFullCompaction or Pebble reports much garbage.
func (s *hybridStore) CollectGarbage(ctx context.Context) error { return s.collect(ctx, nil) }

func (s *hybridStore) collect(ctx context.Context, short *pack.Shortage) error {
	var err error
	if p := s.packs.Load(); p != nil {
		err = p.Compact(ctx, short)
	}
	if s.legacy != nil {
		err = pack.JoinFailures(err, s.legacy.CollectGarbage(ctx))
	}
	if ctx.Value(fullCompactionKey{}) != nil || s.db.needsCompaction() {
		err = pack.JoinFailures(err, s.db.CollectGarbage(ctx))
	}
	return err
}

// Close ends open queries and closes the packs and databases.
func (s *hybridStore) Close() error {
	s.openMu.Lock()
	defer s.openMu.Unlock()
	s.closed = true
	var err error
	if p := s.packs.Load(); p != nil {
		err = p.Close()
	}
	s.disks.Close()
	s.reads.close()
	if s.legacy != nil {
		err = errors.Join(err, s.legacy.Close())
	}
	return errors.Join(err, s.db.Close())
}

// noPacksFile is a marker file that keeps all blocks in the database, unless the repository
// already has packs.
const noPacksFile = "holdfast-no-packs"

// AllowPacks sets whether the repository in dir may start to use packs. The choice is stored in the
// repository and takes effect at once, even if it is open.
func AllowPacks(fs vfs.FS, dir string, allow bool) error {
	path := fs.PathJoin(dir, noPacksFile)
	if _, err := fs.Stat(path); allow == (err != nil) {
		return nil // already set; nothing is written, so a full disk does not prevent a start
	}
	if allow {
		return fs.Remove(path)
	}
	if err := atomicfile.MakeDir(fs, dir); err != nil {
		return err
	}
	return atomicfile.Replace(fs, path, nil)
}

// usesPacks reports whether blocks go to pack files: they do if packs exist, or if neither forKubo nor noPacksFile
// forbids them.
func (s *hybridStore) usesPacks() bool {
	if exist := s.packs.Load() != nil; exist || s.forKubo {
		return exist
	}
	_, err := s.fs.Stat(s.fs.PathJoin(s.fs.PathDir(s.path), noPacksFile))
	return oserror.IsNotExist(err)
}
