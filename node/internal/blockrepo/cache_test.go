package blockrepo

import (
	"fmt"
	"math"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/internal/testing/countfs"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
)

// Indexes and filters stay cached during heavy writes, although memtables are charged to the cache.
func TestIndexesStayInMemory(t *testing.T) {
	s := openTestHybrid(t, vfs.NewMem())
	defer s.Close()
	ctx := t.Context()
	const writes = 150 // enough to fill the memtables more than once
	for i := range writes {
		b, err := s.Batch(ctx)
		if err != nil {
			t.Fatal(err)
		}
		for size, many := range map[int]int{4 * largeBlockSize: 1, 400: 250} {
			for n := range many {
				key, value := blockOf(fmt.Sprint(size, "-", i, "-", n), size)
				if err := b.Put(ctx, key, value); err != nil {
					t.Fatal(err)
				}
			}
		}
		if err := b.Commit(ctx); err != nil {
			t.Fatal(err)
		}
	}
	read := func() (blocks int64) {
		for _, db := range []*pebbleStore{s.db} {
			blocks += db.DB.Metrics().BlockCache.Misses
		}
		return blocks
	}
	look := func() {
		for i := range writes {
			for _, size := range []int{4 * largeBlockSize, 400} { // keys between the existing ones
				if has, err := s.Has(ctx, ds.NewKey(fmt.Sprint("/blocks/", size, "-", i, "-none"))); has || err != nil {
					t.Fatal(has, err)
				}
			}
		}
	}
	fewest := int64(math.MaxInt64)
	for range 10 { // retry, because a concurrent compaction may read and create tables
		before := read()
		look()
		fewest = min(fewest, read()-before)
	}
	if fewest > writes/10 {
		t.Errorf("%d looks read %d blocks of the tables", 2*writes, fewest)
	}
}

// A filter is read in full, so one that the cache cannot keep costs a lookup more than it saves.
func TestLookupInLargeDatabase(t *testing.T) {
	const cache, keys = 32 << 10, 100_000
	fs := countfs.New(vfs.NewMem())
	db, err := openStore(fs, dbPath, cache)
	must(t, err)
	defer db.Close()
	file := gendag.File{LeafBytes: 16}
	for i := range keys {
		must(t, db.Put(t.Context(), Key(file.Leaf(i).Cid()), nil))
	}
	must(t, db.CollectGarbage(t.Context()))
	fs.Reset()
	if has, err := db.Has(t.Context(), Key(file.Leaf(keys).Cid())); has || err != nil || fs.Counts().BytesRead > cache {
		t.Errorf("the lookup of an absent key read %d bytes: %t, %v", fs.Counts().BytesRead, has, err)
	}
}
