package blockrepo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

const (
	// largeBytes is from what size on a block goes to the packs. It is then written
	// once, into the file that keeps it.
	largeBytes = 64 << 10
	// packsSuffix makes the path of the database that of its packs, and formerSuffix
	// that of a database where large blocks were before there were packs. It is read,
	// and gets nothing new.
	packsSuffix, formerSuffix = "-packs", "-unlogged"
)

// pairStore is the datastore of a repository: a database with a write-ahead log, and
// packs, which are made for the first large block and have nothing but those.
//
// A large block may be lost with the machine until the packs are synced. So whatever is
// no block, and may speak of some (pins, files, what is damaged), is written only when
// all blocks that came before are on the disk. Together they keep the promise of one
// log: what is found after a crash has what it was built on.
type pairStore struct {
	fs     vfs.FS
	path   string // of the database
	db     *pebbleStore
	former *pebbleStore // nil: there is none

	packBytes int64 // of one file

	opening sync.Mutex
	closed  bool
	packs   atomic.Pointer[pack.Store] // nil: there are none yet
}

// openPair opens the database in a folder, or makes it, and the packs beside it.
func openPair(fs vfs.FS, path string, cacheSize, packBytes int64) (*pairStore, error) {
	db, err := openStore(fs, path, cacheSize)
	if err != nil {
		return nil, err
	}
	s := &pairStore{fs: fs, path: path, db: db, packBytes: packBytes}
	former, err := s.isThere(formerSuffix)
	if former && err == nil {
		s.former, err = openStore(fs, path+formerSuffix, 0)
	}
	packs, there := former, error(nil)
	if !packs {
		packs, there = s.isThere(packsSuffix)
	}
	if err = errors.Join(err, there); packs && err == nil {
		if _, err = s.packed(); err == nil {
			err = s.findAway(context.Background())
		}
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *pairStore) isThere(suffix string) (bool, error) {
	_, err := s.fs.Stat(s.path + suffix)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// packed returns the packs, and makes their folder if there is none.
func (s *pairStore) packed() (*pack.Store, error) {
	if p := s.packs.Load(); p != nil {
		return p, nil
	}
	s.opening.Lock()
	defer s.opening.Unlock()
	if p := s.packs.Load(); p != nil {
		return p, nil
	}
	if s.closed {
		return nil, errStoreClosed
	}
	if err := atomicfile.MakeDir(s.fs, s.path+packsSuffix); err != nil {
		return nil, err
	}
	p, err := pack.Open(s.fs, s.path+packsSuffix, s.db.DB, s.packBytes)
	if err != nil {
		return nil, err
	}
	id, err := s.formerName()
	if err == nil {
		err = s.name(p, id)
	}
	if err != nil && !errors.Is(err, ds.ErrNotFound) {
		return nil, errors.Join(err, p.Close())
	}
	s.packs.Store(p)
	return p, nil
}

// packedIDKey has the repository's name, instead of RepoIDKey, where there are packs;
// formerIDKey had it where there was a database without a log. A program that does not
// know of the packs finds no name then, takes the repository for another one, and looks
// for all that it should have: so nothing is believed to be there that it cannot read.
//
// besideKey is there while blocks may be in that database: without it there is no name.
var (
	packedIDKey = ds.NewKey("/holdfast/repository-with-packs")
	formerIDKey = ds.NewKey("/holdfast/repository-of-two")
	besideKey   = ds.NewKey("/holdfast/repository-has-former")
)

// formerName is the name that a program gave the repository which did not know of packs.
func (s *pairStore) formerName() ([]byte, error) {
	id, err := s.db.get(RepoIDKey)
	if s.former == nil || !errors.Is(err, ds.ErrNotFound) {
		return id, err
	}
	if id, err = s.db.get(formerIDKey); err != nil {
		return nil, err
	}
	if beside, err := s.former.get(RepoIDKey); err != nil || !bytes.Equal(id, beside) {
		return nil, errors.Join(err, ds.ErrNotFound)
	}
	return id, nil
}

func (s *pairStore) nameFile() string { return s.fs.PathJoin(s.path+packsSuffix, "repository") }

// name gives the repository its name, which is in the database and beside the packs. What
// is away of these need not be told then: in a repository with a new name all is looked for.
func (s *pairStore) name(packs *pack.Store, id []byte) error {
	if err := atomicfile.Replace(s.fs, s.nameFile(), id); err != nil {
		return fmt.Errorf("write the repository's ID beside its packs: %w", err)
	}
	b := s.db.DB.NewBatch()
	defer b.Close()
	beside := b.Delete(besideKey.Bytes(), nil)
	if s.former != nil {
		beside = errors.Join(s.former.DB.Set(RepoIDKey.Bytes(), id, pebble.Sync), b.Set(besideKey.Bytes(), nil, nil))
	}
	err := errors.Join(beside, b.Set(packedIDKey.Bytes(), id, nil), b.Delete(RepoIDKey.Bytes(), nil), b.Delete(formerIDKey.Bytes(), nil), b.Commit(pebble.Sync))
	if err != nil {
		return fmt.Errorf("write the repository's ID: %w", err)
	}
	return packs.Missing.Forget()
}

// repoID is the name of the repository; there is none when the database and the packs
// are not those that knew each other.
func (s *pairStore) repoID() ([]byte, error) {
	id, err := s.db.get(packedIDKey)
	if err != nil {
		return nil, err
	}
	file, err := s.fs.Open(s.nameFile())
	if errors.Is(err, os.ErrNotExist) {
		return nil, ds.ErrNotFound
	}
	if err != nil {
		return nil, fmt.Errorf("read the repository's ID: %w", err)
	}
	defer file.Close()
	beside, err := io.ReadAll(file)
	if err != nil {
		return nil, fmt.Errorf("read the repository's ID: %w", err)
	}
	if !bytes.Equal(id, beside) {
		return nil, ds.ErrNotFound
	}
	_, err = s.db.get(besideKey)
	if errors.Is(err, ds.ErrNotFound) && s.former == nil {
		return id, nil
	}
	if err != nil || s.former == nil {
		return nil, errors.Join(err, ds.ErrNotFound) // that database is away, or back
	}
	if beside, err = s.former.get(RepoIDKey); err == nil && !bytes.Equal(id, beside) {
		err = ds.ErrNotFound
	}
	return id, err
}

// Get reads a value.
func (s *pairStore) Get(ctx context.Context, key ds.Key) (value []byte, err error) {
	packs := s.packs.Load()
	if packs != nil && key == RepoIDKey {
		return s.repoID()
	}
	if packs != nil && isBlock(key) {
		if series, ok := ctx.Value(inSeries{}).(*pack.Series); ok {
			value, err = series.Get(packs, key)
		} else {
			value, err = packs.Get(key)
		}
		if err == nil {
			return value, nil
		}
	}
	return elsewhere(s, key, err, func(db *pebbleStore) ([]byte, error) { return db.Get(ctx, key) })
}

// headWanted is the key of a context by which GetSize is asked for the first bytes of a block
// as well. Kubo wraps the store, and lets nothing through but contexts.
type headWanted struct{}

// inSeries is the key by which Get is told, likewise, what is read next.
type inSeries struct{}

// InSeries returns a context for one goroutine that reads these blocks one after the other, with
// which the disk is ahead of it. end is called after the last one.
func InSeries(ctx context.Context, blocks []api.Cid) (_ context.Context, end func()) {
	series := pack.NewSeries(len(blocks), func(i int) ds.Key { return Key(blocks[i].Cid) })
	return context.WithValue(ctx, inSeries{}, series), series.Close
}

// headAndSize reads dag.HeadBytes of a large block. Others are not found: to read them whole
// costs no more.
func (s *pairStore) headAndSize(key ds.Key) (head []byte, size int, err error) {
	packs := s.packs.Load()
	if packs == nil {
		return nil, -1, ds.ErrNotFound
	}
	return packs.Head(key, dag.HeadBytes)
}

// GetSize tells a value's length.
func (s *pairStore) GetSize(ctx context.Context, key ds.Key) (size int, err error) {
	if head, wanted := ctx.Value(headWanted{}).(*[]byte); wanted {
		*head, size, err = s.headAndSize(key)
		return size, err
	}
	if packs := s.packs.Load(); packs != nil && isBlock(key) {
		if size, err = packs.Size(key); err == nil {
			return size, nil
		}
	}
	size, err = elsewhere(s, key, err, func(db *pebbleStore) (int, error) { return db.GetSize(ctx, key) })
	if err != nil {
		return -1, err
	}
	return size, nil
}

// elsewhere reads what the packs do not have from the databases. Where packs cannot
// say, as one is damaged, a block that another place has is as good: a block never
// changes.
func elsewhere[V any](s *pairStore, key ds.Key, packs error, read func(*pebbleStore) (V, error)) (value V, err error) {
	if s.former != nil && isBlock(key) {
		value, err = read(s.former)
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

// Has says whether a key has a value.
func (s *pairStore) Has(ctx context.Context, key ds.Key) (bool, error) {
	_, err := s.GetSize(ctx, key)
	if errors.Is(err, ds.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// Put writes a value.
func (s *pairStore) Put(ctx context.Context, key ds.Key, value []byte) error {
	if packs := s.packs.Load(); packs != nil && key == RepoIDKey {
		return s.name(packs, value)
	}
	b := pairBatch{store: s}
	return errors.Join(b.Put(ctx, key, value), b.Commit(ctx))
}

// Delete removes a key.
func (s *pairStore) Delete(ctx context.Context, key ds.Key) error {
	b := pairBatch{store: s}
	return errors.Join(b.Delete(ctx, key), b.Commit(ctx))
}

// Batch begins a batch. What it has of the database is written at once, or not.
func (s *pairStore) Batch(context.Context) (ds.Batch, error) { return &pairBatch{store: s}, nil }

// Sync returns when all that was written before is on the disk.
func (s *pairStore) Sync(ctx context.Context, key ds.Key) error {
	if err := s.settle(ctx); err != nil {
		return err
	}
	if p := s.packs.Load(); p != nil {
		p.Loose.End()
	}
	return s.db.Sync(ctx, key)
}

// settle returns when all blocks that went to the packs before are on the disk.
func (s *pairStore) settle(ctx context.Context) error {
	if p := s.packs.Load(); p != nil {
		return p.Sync(ctx)
	}
	return nil
}

// DiskUsage is what all takes on the disk, in bytes.
func (s *pairStore) DiskUsage(ctx context.Context) (uint64, error) {
	size, err := s.db.DiskUsage(ctx)
	if s.former != nil && err == nil {
		var more uint64
		more, err = s.former.DiskUsage(ctx)
		size += more
	}
	if p := s.packs.Load(); p != nil {
		size += p.Bytes()
	}
	return size, err
}

type manyDeleted struct{}

// AfterMany says to CollectGarbage that many blocks were deleted: then the tables of the
// database are worth writing anew.
func AfterMany(ctx context.Context) context.Context {
	return context.WithValue(ctx, manyDeleted{}, true)
}

// CollectGarbage gives back the space of what was deleted: always that of large blocks,
// and of others after many, or when much is known to be garbage.
func (s *pairStore) CollectGarbage(ctx context.Context) error {
	var err error
	if p := s.packs.Load(); p != nil {
		err = p.CollectGarbage(ctx)
	}
	if s.former != nil {
		err = errors.Join(err, s.former.CollectGarbage(ctx))
	}
	if ctx.Value(manyDeleted{}) != nil || s.db.wasteful() {
		err = errors.Join(err, s.db.CollectGarbage(ctx))
	}
	return err
}

// Close ends what queries are left, and closes everything.
func (s *pairStore) Close() error {
	s.opening.Lock()
	defer s.opening.Unlock()
	s.closed = true
	var err error
	if p := s.packs.Load(); p != nil {
		err = p.Close()
	}
	if s.former != nil {
		err = errors.Join(err, s.former.Close())
	}
	return errors.Join(err, s.db.Close())
}
