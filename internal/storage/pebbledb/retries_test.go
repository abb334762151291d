package pebbledb

import (
	"context"
	"encoding/binary"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
)

// errorCount is a log handler that counts errors, and panics at a number that shows a loop. Such a loop stops the
// simulated time, so the test could not end.
type errorCount struct {
	slog.Handler
	n       atomic.Int64
	closing atomic.Bool // Close ends the pauses shortly before it ends the work
}

func (c *errorCount) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelError
}

func (c *errorCount) Handle(_ context.Context, record slog.Record) error {
	if c.n.Add(1) > 200 && !c.closing.Load() {
		panic("errors repeat without a pause: " + record.Message)
	}
	return nil
}

// addSublevels flushes n tables that overlap.
func addSublevels(t *testing.T, db *pebble.DB, n int) {
	t.Helper()
	for i := range uint32(n) {
		for _, end := range []byte{'a', 'z'} {
			if err := db.Set(binary.BigEndian.AppendUint32([]byte{end}, i), nil, pebble.NoSync); err != nil {
				t.Fatal(err)
			}
		}
		if err := db.Flush(); err != nil {
			t.Fatal(err)
		}
	}
}

// After a failed write the fence drops new tables, so their compaction fails until the owner closes the database.
func TestFailedCompactionIsRepeatedSlowly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged errorCount
		failing := &errorfs.Toggle{Injector: errorfs.ErrInjected.If(errorfs.Writes)}
		db, _, err := Open("db", Config{FS: errorfs.Wrap(vfs.NewMem(), failing), Name: "test", Format: pebble.FormatNewest, Logger: slog.New(&logged)})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = db.Close() }() // the database has failed
		defer logged.closing.Store(true)
		addSublevels(t, db, normalSublevels-1)
		synctest.Wait()
		failing.On()
		addSublevels(t, db, 1)
		time.Sleep(10 * retryPause)
		if logged.n.Load() < 5 {
			t.Errorf("%d errors; the compaction is not repeated", logged.n.Load())
		}
	})
}

// GC does not wait for the pause.
func TestManualCompactionDuringThePause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := faultfs.New(vfs.NewMem())
		db, _, err := Open("db", Config{FS: fs, Name: "test", Format: pebble.FormatNewest,
			Tune: func(o *pebble.Options) { o.DisableTableStats = true }})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = db.Close() }() // the database may have failed
		addSublevels(t, db, 2)
		fs.Set(faultfs.Plan{Kind: faultfs.EMFILE, Count: -1, Match: func(path string) bool { return strings.HasSuffix(path, ".sst") }})
		if db.Compact(t.Context(), []byte("a"), []byte("zz"), false) == nil {
			t.Fatal("the compaction has not failed")
		}
		synctest.Wait()
		fs.Heal()
		ctx, cancel := context.WithTimeout(t.Context(), retryPause/2)
		defer cancel()
		if err := db.Compact(ctx, []byte("a"), []byte("zz"), false); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * retryPause)
	})
}

// After Open, Pebble reads the statistics of all tables in the background, and repeats that until it succeeds.
func TestUnreadableTableIsReadSlowly(t *testing.T) {
	for _, kind := range []faultfs.Kind{faultfs.Garbage, faultfs.Short, faultfs.EMFILE} {
		t.Run(kind.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var logged errorCount
				fs := faultfs.New(vfs.NewMem())
				config := Config{FS: fs, Name: "test", Format: pebble.FormatNewest, Logger: slog.New(&logged)}
				db, _, err := Open("db", config)
				if err != nil {
					t.Fatal(err)
				}
				addSublevels(t, db, 1)
				if err := db.Close(); err != nil {
					t.Fatal(err)
				}
				fs.Set(faultfs.Plan{Kind: kind, Count: -1, Match: func(path string) bool { return strings.HasSuffix(path, ".sst") }})
				opened := make(chan struct{})
				config.Tune = func(o *pebble.Options) { // Open would fail if the scan found the corruption before it returns
					report := o.EventListener.DataCorruption
					o.EventListener.DataCorruption = func(info pebble.DataCorruptionInfo) { <-opened; report(info) }
				}
				db, _, err = Open("db", config)
				if close(opened); err != nil {
					t.Fatal(err)
				}
				time.Sleep(10*retryPause + retryPause/2)
				if logged.n.Load() < 5 {
					t.Errorf("%d errors; the scan is not repeated", logged.n.Load())
				}
				logged.closing.Store(true)
				closing := time.Now()
				if _ = db.Close(); time.Since(closing) > 0 { // the database has failed
					t.Errorf("Close took %s", time.Since(closing))
				}
			})
		})
	}
}
