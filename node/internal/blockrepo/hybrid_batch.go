package blockrepo

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// change is a key and its new value, or nil for a deletion.
type change struct{ key, value []byte }

// hybridBatch splits a batch among the database, the packs and the legacy database.
type hybridBatch struct {
	store       *hybridStore
	logged      []change
	blocks      []pack.Change // not yet assigned to a store
	hasMetadata bool          // has a change to metadata, which may refer to blocks
	packable    int           // bytes of the blocks that belong in a pack

	deletes bool // deletes a block, so puts must not be skipped
}

// Put adds a write. value must not be modified before Commit.
func (b *hybridBatch) Put(_ context.Context, key ds.Key, value []byte) error {
	if value == nil {
		value = []byte{}
	}
	b.add(key, value)
	return nil
}

// Delete adds a deletion. A block is deleted from every store, which is cheaper than looking it up first.
func (b *hybridBatch) Delete(_ context.Context, key ds.Key) error {
	b.add(key, nil)
	return nil
}

func (b *hybridBatch) add(key ds.Key, value []byte) {
	if !isBlock(key) {
		b.logged, b.hasMetadata = append(b.logged, change{key.Bytes(), value}), true
		return
	}
	b.blocks, b.deletes = append(b.blocks, pack.Change{Key: key, Data: value}), b.deletes || value == nil
	if b.store.belongsInPack(value) {
		b.packable += len(value)
	}
}

// Commit writes the blocks before the metadata that may refer to them.
func (b *hybridBatch) Commit(ctx context.Context) error {
	deferred, err := b.write(ctx)
	if err != nil || len(deferred) == 0 {
		return err
	}
	for _, c := range deferred {
		b.store.toMove.add(c.Key, len(c.Data))
	}
	_ = b.store.moveIfDue(context.WithoutCancel(ctx)) // the batch is stored either way
	return nil
}

// write returns the blocks that it wrote to the database although they belong in a pack.
func (b *hybridBatch) write(ctx context.Context) (deferred []pack.Change, _ error) {
	s := b.store
	if b.deletes {
		defer s.toMove.acquire()()
	}
	to := b.split(ctx)
	if packs := s.packs.Load(); packs != nil && len(to.packed) > 0 {
		if err := packs.Apply(ctx, to.packed); err != nil {
			return nil, err
		}
	}
	if s.legacy != nil && len(to.deleted) > 0 {
		if err := commit(s.legacy.DB, to.deleted); err != nil {
			return nil, err
		}
	}
	if b.hasMetadata {
		if err := s.syncPacks(ctx); err != nil {
			return nil, err
		}
	}
	if len(to.logged) == 0 {
		return nil, nil
	}
	return to.deferred, commit(s.db.DB, to.logged)
}

// splitBatch is the changes of a batch by store.
type splitBatch struct {
	logged, deleted  []change
	packed, deferred []pack.Change
}

// split assigns the blocks to the stores. Those of a small write go through the database, because
// its log makes them durable with one sync, and a pack would need a second.
func (b *hybridBatch) split(ctx context.Context) splitBatch {
	s, to := b.store, splitBatch{logged: b.logged}
	large := b.packable >= s.limits.LargeBlockBytes || writescope.From(ctx).Written() > 0
	if large {
		_, err := s.ensurePacks()
		large = err == nil // if the packs cannot be created, the blocks go to the database
	}
	for _, c := range b.blocks {
		if c.Data == nil {
			to.packed, to.deleted = append(to.packed, c), append(to.deleted, change{key: c.Key.Bytes()})
		} else if s.belongsInPack(c.Data) {
			allowed := s.mayPack(c.Data)
			stored, intact := false, false
			if large && !b.deletes {
				stored, intact = s.inDatabase(ctx, c.Key, c.Data)
			}
			// A damaged copy is replaced where it is. Reads prefer the one in a pack.
			if large && allowed && !stored || s.inPackIndex(c.Key) {
				to.packed = append(to.packed, c)
				continue
			}
			if intact {
				continue
			}
			if allowed && !s.forKubo {
				to.deferred = append(to.deferred, c)
			}
		}
		to.logged = append(to.logged, change{c.Key.Bytes(), c.Data})
	}
	return to
}

// belongsInPack reports whether a block is stored in a pack. Tiny blocks cost the database little more than
// their index entries would. Small nodes with links stay there so that a traversal reads no pack, and still
// works after the loss of a disk.
func (s *hybridStore) belongsInPack(data []byte) bool {
	large := s.limits.LargeBlockBytes
	return (len(data) >= large || len(data) > large/tinyShare && !seemsToHaveLinks(data)) && s.usesPacks()
}

// mayPack reports whether a block that belongs in a pack may go there yet; see Store.PackSmallBlocksIf.
func (s *hybridStore) mayPack(data []byte) bool {
	return len(data) >= s.limits.LargeBlockBytes || s.mayPackSmall()
}

// seemsToHaveLinks reports whether a block looks like dag-pb, dag-json or dag-cbor with links. Keys do not
// have the codec, and a wrong guess changes only where the block is stored.
func seemsToHaveLinks(data []byte) bool {
	const (
		linkTag, hashTag   = 2<<3 | 2, 1<<3 | 2
		cborArray, cborMap = 4, 5
	)
	switch first := data[0]; {
	case first == linkTag:
		link, _ := protowire.ConsumeBytes(data[1:])
		return len(link) > 0 && link[0] == hashTag
	case first == '{' || first == '[':
		return bytes.Contains(data, []byte(`{"/":"`))
	case first>>5 == cborArray || first>>5 == cborMap:
		_, link, _ := bytes.Cut(data, []byte("\xd8\x2a\x58")) // tag 42 and a byte string: a length, zero and the CID
		return len(link) > 1 && link[1] == 0
	}
	return false
}

func (s *hybridStore) inPackIndex(key ds.Key) bool {
	packs := s.packs.Load()
	return packs != nil && packs.HasEntry(key)
}

// inDatabase reports whether a database has a copy of a block, and whether that is intact. A damaged copy
// in the legacy database does not count, because it cannot be replaced there.
func (s *hybridStore) inDatabase(ctx context.Context, key ds.Key, value []byte) (stored, intact bool) {
	for _, db := range []*pebbleStore{s.legacy, s.db} {
		if db == nil {
			continue
		}
		if _, err := db.GetSize(ctx, key); errors.Is(err, ds.ErrNotFound) {
			continue
		}
		old, err := db.Get(ctx, key)
		intact = err == nil && bytes.Equal(old, value)
		return intact || db == s.db, intact
	}
	return false, false
}

// commit writes changes as one Pebble batch, sized so that they are copied only once.
func commit(db *pebble.DB, changes []change) error {
	const each = 16 // maximum bytes per change besides its key and value
	size := each
	for _, c := range changes {
		size += len(c.key) + len(c.value) + each
	}
	batch := db.NewBatchWithSize(size, pebble.WithMaxRetainedSizeBytes(2<<20))
	defer batch.Close()
	for _, c := range changes {
		var err error
		if c.value == nil {
			err = batch.Delete(c.key, nil)
		} else {
			err = batch.Set(c.key, c.value, nil)
		}
		if err != nil {
			return fmt.Errorf("write batch to the database: %w", err)
		}
	}
	if err := batch.Commit(pebble.NoSync); err != nil {
		return fmt.Errorf("write batch to the database: %w", err)
	}
	return nil
}
