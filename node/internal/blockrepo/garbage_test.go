package blockrepo

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// What a process deleted that ended before it gave the space back is known to the next one.
func TestGarbageIsKnownAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const blocks, size, deleted = 5000, 2 * minBlobValueSize, 500 // of more Pebble takes care itself
		ctx, fs := t.Context(), vfs.NewMem()
		s := openTestPair(t, fs)
		restart := func(wasteful bool) {
			t.Helper()
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			s = openTestPair(t, fs)
			synctest.Wait() // Pebble has looked at its tables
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
