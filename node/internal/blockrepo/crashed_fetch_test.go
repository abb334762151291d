package blockrepo

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"
)

// A crash loses only the last seconds of a large fetch, even while metadata writes keep indexing
// the earlier blocks.
func TestCrashAmongRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, fs := t.Context(), vfs.NewCrashableMem()
		s := openTestHybrid(t, fs)
		if err := WriteSynced(ctx, s, RepoIDKey, []byte("its name")); err != nil {
			t.Fatal(err)
		}
		const blocks, lost = 100, 15
		for i := range blocks {
			key, value := blockOf(fmt.Sprint(i), largeBlockSize)
			if err := s.Put(ctx, key, value); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			if i%5 == 0 {
				if err := s.Put(ctx, ds.NewKey("/record").ChildString(fmt.Sprint(i)), []byte("of something else")); err != nil {
					t.Fatal(err)
				}
			}
		}
		crashed := fs.CrashClone(vfs.CrashCloneCfg{})
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = openTestHybrid(t, crashed)
		defer s.Close()
		for i := range blocks - lost {
			key, _ := blockOf(fmt.Sprint(i), largeBlockSize)
			if there, err := s.Has(ctx, key); err != nil || !there {
				t.Fatalf("block %d of %d, one in a second, is there: %v, %v", i, blocks, there, err)
			}
		}
	})
}
