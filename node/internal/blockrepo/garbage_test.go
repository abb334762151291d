package blockrepo

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Garbage left by a process that exited before compacting is known after a restart.
func TestGarbageIsKnownAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const blocks, size, deleted = 5000, 2 * minBlobValueSize, 500 // with more deletions Pebble would compact automatically
		ctx, fs := t.Context(), vfs.NewMem()
		must(t, AllowPacks(fs, fs.PathDir(dbPath), false))
		s := openTestHybrid(t, fs)
		restart := func(wasteful bool) {
			t.Helper()
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			s = openTestHybrid(t, fs)
			synctest.Wait() // let Pebble load its table statistics
			if got := s.db.needsCompaction(); got != wasteful {
				t.Errorf("there is much garbage: %v", got)
			}
		}
		for i := range blocks {
			key, _ := blockOf(fmt.Sprint(i), 1)
			if err := s.Put(ctx, key, random(size)); err != nil {
				t.Fatal(err)
			}
		}
		restart(false)
		for i := range deleted {
			key, _ := blockOf(fmt.Sprint(i), 1)
			if err := s.Delete(ctx, key); err != nil {
				t.Fatal(err)
			}
		}
		restart(true)
		if err := s.CollectGarbage(ctx); err != nil {
			t.Fatal(err)
		}
		restart(false)
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}
