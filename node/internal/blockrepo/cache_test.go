package blockrepo

import (
	"fmt"
	"math"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"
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
		for size, many := range map[int]int{4 * largeBlockSize: 1, 1 << 10: 100} {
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
			for _, size := range []int{4 * largeBlockSize, 1 << 10} { // keys between the existing ones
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
