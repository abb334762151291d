package blockrepo

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/kubo/repo"

	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// Store refuses blocks for which there is no space, whoever writes
// them: a full disk would end the process (Pebble cannot lose a log write),
// and Kubo itself does not keep to StorageMax. Metadata always passes, so that
// unpinning and collecting work when space is short.
//
// What it reads of blocks is what their CIDs say, or an error.
type Store struct {
	repo.Datastore
	space  *Space
	damage *Damage
	pinned pinned
	oneLog bool // blocks and metadata share one write-ahead log
	hidden atomic.Pointer[ds.Key]
}

// Guard makes a store of one that Kubo has opened. oneLog says that blocks and
// metadata share one write-ahead log there.
func Guard(inner repo.Datastore, space *Space, damage *Damage, oneLog bool) *Store {
	return &Store{Datastore: inner, space: space, damage: damage, oneLog: oneLog}
}

// OneLog says that one sync makes blocks and metadata safe.
func (g *Store) OneLog() bool { return g.oneLog }

// Space is what the store has.
func (g *Store) Space() *Space { return g.space }

// Damage is what the store has lost.
func (g *Store) Damage() *Damage { return g.damage }

// dirtyKey is the flag that Kubo's pinner sets before it changes anything and
// clears after a flush, each time with a sync of its own.
var dirtyKey = ds.NewKey("/pins/state/dirty")

// Sync leaves the pinner's flag to the flush between its two syncs: in one log,
// what was written before is not lost where what follows is kept.
func (g *Store) Sync(ctx context.Context, key ds.Key) error {
	if g.oneLog && key == dirtyKey {
		return nil
	}
	return Full(g.Datastore.Sync(ctx, key))
}

func isBlock(key ds.Key) bool { return strings.HasPrefix(key.String(), "/blocks/") }

func (g *Store) Put(ctx context.Context, key ds.Key, value []byte) error {
	if isBlock(key) {
		var needs demand
		needs.add(len(value))
		written, err := g.space.take(ctx, needs, g.damage.Known(key) != nil)
		if err != nil {
			// Kubo writes anew what is there, such as the root of its files when it
			// closes; that needs no space.
			if has, _ := g.Has(ctx, key); has {
				return nil
			}
			return err
		}
		defer written()
	} else if _, ok := pinFolder(key.String()); ok {
		defer g.pinned.put(key.String())()
	}
	if err := g.Datastore.Put(ctx, key, value); err != nil || !isBlock(key) {
		return Full(err)
	}
	return g.damage.mended(ctx, key)
}

func (g *Store) Delete(ctx context.Context, key ds.Key) error {
	if err := g.Datastore.Delete(ctx, key); err != nil || !isBlock(key) {
		return Full(err)
	}
	return g.damage.mended(ctx, key)
}

// Hide makes Get report one key of metadata as not found until reveal is called. The value stays
// on the disk.
func (g *Store) Hide(key ds.Key) (reveal func()) {
	g.hidden.Store(&key)
	return func() { g.hidden.Store(nil) }
}

// Get reads a value; that of a block is compared with its key.
func (g *Store) Get(ctx context.Context, key ds.Key) ([]byte, error) {
	if !isBlock(key) {
		if hidden := g.hidden.Load(); hidden != nil && *hidden == key {
			return nil, ds.ErrNotFound
		}
		return g.Datastore.Get(ctx, key)
	}
	value, err := g.block(ctx, key, pack.Compare)
	if err == nil {
		g.damage.verified.Add(1)
	}
	return value, err
}

// Uncompared reads a block as the disk gives it, for who compares it with its CID.
func (g *Store) Uncompared(ctx context.Context, block ds.Key) ([]byte, error) {
	return g.block(ctx, block, func(ds.Key, []byte) error { return nil })
}

// block reads one that check finds good.
func (g *Store) block(ctx context.Context, key ds.Key, check func(ds.Key, []byte) error) ([]byte, error) {
	var value []byte
	err := g.readBlock(ctx, key, func() (err error) {
		if value, err = g.Datastore.Get(ctx, key); err == nil {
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

// DataAlone says that a block of dag-pb is there and links to nothing, where that can be
// told from its first bytes. These are not compared with its CID.
func (g *Store) DataAlone(ctx context.Context, block ds.Key) bool {
	if !g.oneLog {
		return false // another would be asked in vain
	}
	var head []byte
	size, err := g.Datastore.GetSize(context.WithValue(ctx, headWanted{}, &head), block)
	return err == nil && dag.DataAlone(head, size) && g.damage.Known(block) == nil
}

// GetSize tells a value's size. That of a block is read, and not compared.
func (g *Store) GetSize(ctx context.Context, key ds.Key) (int, error) {
	if !isBlock(key) {
		return g.Datastore.GetSize(ctx, key)
	}
	size := -1
	err := g.readBlock(ctx, key, func() (err error) {
		size, err = g.Datastore.GetSize(ctx, key)
		return err
	})
	if err != nil {
		return -1, err
	}
	return max(size, 0), nil
}

// Has says whether a block can be had from the store.
func (g *Store) Has(ctx context.Context, key ds.Key) (bool, error) {
	if !isBlock(key) {
		return g.Datastore.Has(ctx, key)
	}
	has := false
	err := g.readBlock(ctx, key, func() (err error) {
		has, err = g.Datastore.Has(ctx, key)
		return err
	})
	if err == nil && !has {
		has = isNothing(key)
	}
	if IsMissing(err) {
		return false, nil
	}
	return has, err
}

// sha256Nothing is the key of the block of no bytes under the hash that nearly
// all CIDs have, and sha256Start how the keys of that hash begin.
var (
	sha256Nothing = Key(dag.EmptyRaw).String()
	sha256Start   = sha256Nothing[:len("/blocks/CIQ")]
)

// isNothing says whether a key is that of the block of no bytes. It is asked of
// every block that is missing.
func isNothing(block ds.Key) bool {
	key := block.String()
	if len(key) == len(sha256Nothing) && strings.HasPrefix(key, sha256Start) {
		return key == sha256Nothing
	}
	c, ok := pack.CidOf(block)
	return ok && dag.Nothing(c)
}

// readBlock reads by read, which it repeats once where that looks like damage:
// a disk may err for a moment, and good bytes may just have been written.
func (g *Store) readBlock(ctx context.Context, key ds.Key, read func() error) (err error) {
	defer recoverClosed(&err)
	if err = g.damage.Known(key); err == nil {
		err = read()
		if errors.Is(err, ds.ErrNotFound) && isNothing(key) {
			return nil // and what was read is empty
		}
		if err == nil || errors.Is(err, ds.ErrNotFound) {
			return err
		}
		if errors.Is(err, syscall.EIO) || errors.Is(err, pack.ErrOtherBytes) {
			err = read()
		}
		if err != nil && !errors.Is(err, ds.ErrNotFound) {
			err = g.damage.failedRead(ctx, key, err)
		}
	}
	if err == nil || errors.Is(err, ds.ErrNotFound) {
		return err
	}
	readFailed(ctx, key, err, (*g.damage.online.Load())())
	return err
}

// recoverClosed makes an error of the panic in which Pebble ends when it is read after its end.
// Bitswap does so: it still looks for the blocks that come while the node closes.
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

func (g *Store) Batch(ctx context.Context) (ds.Batch, error) {
	b, err := g.Datastore.Batch(ctx)
	if err != nil {
		return nil, err
	}
	return &guardedBatch{Batch: b, store: g}, nil
}

// DiskUsage keeps the optional interface of the store below.
func (g *Store) DiskUsage(ctx context.Context) (uint64, error) {
	return ds.DiskUsage(ctx, g.Datastore)
}

type guardedBatch struct {
	ds.Batch
	store  *Store
	needs  demand
	blocks []ds.Key // written or deleted
	pins   []string // entries of the pinner's indexes
	mends  *mending // nil: nothing damaged is written over

	deletes bool // a block: what is put after that must stay after it
}

// mending is the part of a batch that writes over damaged blocks.
type mending struct {
	ds.Batch
	needs  demand
	blocks []ds.Key
}

func (b *guardedBatch) Put(ctx context.Context, key ds.Key, value []byte) error {
	if !isBlock(key) {
		if _, ok := pinFolder(key.String()); ok {
			b.pins = append(b.pins, key.String())
		}
		return b.Batch.Put(ctx, key, value)
	}
	if !b.deletes && b.store.damage.Known(key) != nil {
		return b.putToMend(ctx, key, value)
	}
	b.needs.add(len(value))
	b.blocks = append(b.blocks, key)
	return b.Batch.Put(ctx, key, value)
}

func (b *guardedBatch) putToMend(ctx context.Context, key ds.Key, value []byte) error {
	if b.mends == nil {
		inner, err := b.store.Datastore.Batch(ctx)
		if err != nil {
			return err
		}
		b.mends = &mending{Batch: inner}
	}
	b.mends.needs.add(len(value))
	b.mends.blocks = append(b.mends.blocks, key)
	return b.mends.Put(ctx, key, value)
}

func (b *guardedBatch) Delete(ctx context.Context, key ds.Key) error {
	if isBlock(key) {
		b.blocks, b.deletes = append(b.blocks, key), true
	}
	return b.Batch.Delete(ctx, key)
}

// Commit writes what mends first: it may succeed where there is no space for the rest.
func (b *guardedBatch) Commit(ctx context.Context) error {
	if len(b.pins) > 0 {
		defer b.store.pinned.put(b.pins...)()
	}
	if m := b.mends; m != nil {
		if err := b.commit(ctx, m.Batch, m.needs, true, m.blocks); err != nil {
			return err
		}
	}
	return b.commit(ctx, b.Batch, b.needs, false, b.blocks)
}

func (b *guardedBatch) commit(ctx context.Context, part ds.Batch, needs demand, mends bool, blocks []ds.Key) error {
	if needs.blocks > 0 {
		written, err := b.store.space.take(ctx, needs, mends)
		if err != nil {
			return err
		}
		defer written()
	}
	if err := part.Commit(ctx); err != nil {
		return Full(err)
	}
	return b.store.damage.mended(ctx, blocks...)
}
