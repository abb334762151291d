package blockrepo

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// change is a key and its new value, or nil for a deletion.
type change struct{ key, value []byte }

// hybridBatch splits a batch among the database, the packs and the legacy database.
type hybridBatch struct {
	store       *hybridStore
	logged      []change
	packed      []pack.Change
	legacy      []change // deletions only
	hasMetadata bool     // has a change to metadata, which may refer to blocks

	deletes bool // deletes a block, so later puts must not be skipped
}

// Put adds a write. value must not be modified before Commit.
func (b *hybridBatch) Put(ctx context.Context, key ds.Key, value []byte) error {
	if value == nil {
		value = []byte{}
	}
	if !isBlock(key) {
		b.hasMetadata = true
	} else if len(value) >= b.store.limits.LargeBlockBytes && b.store.usesPacks() {
		if !b.deletes && b.store.inDatabase(ctx, key, value) {
			return nil
		}
		if _, err := b.store.ensurePacks(); err == nil { // if the packs cannot be created, the block goes to the database
			b.packed = append(b.packed, pack.Change{Key: key, Data: value})
			return nil
		}
	}
	b.logged = append(b.logged, change{key.Bytes(), value})
	return nil
}

// Delete adds a deletion. A block is deleted from every store, which is cheaper than looking it up first.
func (b *hybridBatch) Delete(_ context.Context, key ds.Key) error {
	c := change{key: key.Bytes()}
	b.logged = append(b.logged, c)
	if !isBlock(key) {
		b.hasMetadata = true
		return nil
	}
	b.deletes = true
	if b.store.packs.Load() != nil {
		b.packed = append(b.packed, pack.Change{Key: key})
	}
	if b.store.legacy != nil {
		b.legacy = append(b.legacy, c)
	}
	return nil
}

// Commit writes the blocks before the metadata that may refer to them.
func (b *hybridBatch) Commit(ctx context.Context) error {
	s := b.store
	if len(b.packed) > 0 {
		if err := s.packs.Load().Apply(ctx, b.packed); err != nil {
			return err
		}
	}
	if len(b.legacy) > 0 {
		if err := commit(s.legacy.DB, b.legacy); err != nil {
			return err
		}
	}
	if b.hasMetadata {
		if err := s.syncPacks(ctx); err != nil {
			return err
		}
	}
	if len(b.logged) == 0 {
		return nil
	}
	return commit(s.db.DB, b.logged)
}

// inDatabase reports whether a database has an intact copy of a large block, written by an earlier
// release. It returns false if a pack has the block, because reads prefer that copy.
func (s *hybridStore) inDatabase(ctx context.Context, key ds.Key, value []byte) bool {
	if packs := s.packs.Load(); packs != nil {
		if _, err := packs.Size(key); !errors.Is(err, ds.ErrNotFound) {
			return false
		}
	}
	for _, db := range []*pebbleStore{s.legacy, s.db} {
		if db == nil {
			continue
		}
		if size, err := db.GetSize(ctx, key); err != nil || size != len(value) {
			continue
		}
		if old, err := db.Get(ctx, key); err == nil && bytes.Equal(old, value) {
			return true
		}
	}
	return false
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
