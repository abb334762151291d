package blockrepo

import (
	"fmt"
	"math"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"
)

// While much is written, a look for a block reads the indexes and filters of the
// tables from memory. (What is written takes its memory from the cache.)
func TestIndexesStayInMemory(t *testing.T) {
	s := openTestPair(t, vfs.NewMem())
	defer s.Close()
	ctx := t.Context()
	const writes = 150 // each of both fills its memory more than once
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
			for _, size := range []int{4 * largeBlockSize, 1 << 10} { // between the keys that are there
				if has, err := s.Has(ctx, ds.NewKey(fmt.Sprint("/blocks/", size, "-", i, "-none"))); has || err != nil {
					t.Fatal(has, err)
				}
			}
		}
	}
	fewest := int64(math.MaxInt64)
	for range 10 { // a compaction may read, and make new tables, beside some of them
		before := read()
		look()
		fewest = min(fewest, read()-before)
	}
	if fewest > writes/10 {
		t.Errorf("%d looks read %d blocks of the tables", 2*writes, fewest)
	}
}
