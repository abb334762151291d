package pebbledb

import (
	"context"
	"encoding/binary"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// openWithBursts opens a database. flush writes a sublevel, reports it as a batch of 1,000 items of
// which fresh are new, and returns the number of sublevels a moment later.
func openWithBursts(t *testing.T) (db *pebble.DB, flush func(fresh int) int) {
	bursts := NewBursts()
	db, _, err := Open("db", Config{FS: vfs.NewMem(), Name: "test", Format: pebble.FormatNewest, Bursts: bursts})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	var number uint32
	return db, func(fresh int) int {
		t.Helper()
		number++
		for _, end := range []byte{'a', 'z'} {
			if err := db.Set(binary.BigEndian.AppendUint32([]byte{end}, number), nil, nil); err != nil {
				t.Fatal(err)
			}
		}
		bursts.Wrote(fresh, 1000)
		if err := db.Flush(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * burstPollInterval)
		synctest.Wait()
		return int(db.Metrics().Levels[0].Sublevels)
	}
}

// Sublevels accumulate up to a limit during a burst of inserts, but not during updates.
func TestBursts(t *testing.T) {
	for name, test := range map[string]struct{ fresh, most int }{
		"new keys": {1000, burstSublevels}, "half of them": {500, normalSublevels}, "none": {0, normalSublevels},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, flush := openWithBursts(t)
				for round := range 3 {
					most := 0
					for range burstSublevels {
						most = max(most, flush(test.fresh))
					}
					if most != test.most-1 {
						t.Errorf("round %d: there were up to %d sublevels, want compaction at %d", round, most, test.most)
					}
				}
			})
		})
	}
}

// Deferred compactions run after the burst without further writes, and do not block Close.
func TestAfterBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, flush := openWithBursts(t)
		for range 2 * normalSublevels {
			flush(1000)
		}
		time.Sleep(burstDuration)
		synctest.Wait()
		if left := db.Metrics().Levels[0].Sublevels; left >= normalSublevels {
			t.Errorf("%d sublevels are left", left)
		}
		for range 2 * normalSublevels {
			flush(1000)
		}
	})
}

// Pebble keeps a manual compaction that is cancelled while it waits, and panics when that one is granted.
func TestCancelledManualCompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, flush := openWithBursts(t)
		flush(1000)
		flush(1000)
		ctx, cancel := context.WithTimeout(t.Context(), burstPollInterval)
		defer cancel()
		if err := db.Compact(ctx, []byte("a"), []byte("zz"), false); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("the compaction did not wait: %v", err)
		}
		time.Sleep(2 * burstDuration)
		if err := db.Compact(t.Context(), []byte("a"), []byte("zz"), false); err != nil || db.Metrics().Levels[0].Sublevels > 0 {
			t.Errorf("the next one: %v, and %d sublevels", err, db.Metrics().Levels[0].Sublevels)
		}
	})
}
