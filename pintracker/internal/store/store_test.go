package store

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// failingAt is a file system whose writes fail from the n-th on, counting from 0.
type failingAt struct {
	mu   sync.Mutex
	left int
	err  error
}

func (f *failingAt) around(inner vfs.FS) vfs.FS {
	return errorfs.Wrap(faultfs.Clonable(inner), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsRead {
			return nil
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.left > 0 {
			f.left--
			return nil
		}
		return f.err
	}))
}

func (f *failingAt) met() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.left == 0
}

// fill writes records until the store fails, and returns how many were synced.
func fill(s *Store, records int, filler string) (safe int, err error) {
	for n := range records {
		b := s.Batch()
		rec := record.Record{Status: api.StatusPinned, Mode: api.ModeRecursive, Name: fmt.Sprint(n), ErrText: filler, Revision: uint64(n + 1)}
		if err := errors.Join(b.Put(fmt.Sprintf("%04d", n), nil, &rec), b.Commit()); err != nil {
			return safe, err
		}
		if err := s.Sync(int64(n+1), func() int64 { return int64(n + 1) }); err != nil {
			return safe, err
		}
		safe = n + 1
	}
	return safe, nil
}

// A failed write must not crash the process. The store reports it at the next write, can be closed,
// and is left as after a crash at that write.
func TestStoreSurvivesFailingWrites(t *testing.T) {
	const seed, records = 20261121, 40
	rng := rand.New(rand.NewPCG(seed, 0))
	logger := slog.New(slog.DiscardHandler)
	for _, cause := range []error{syscall.EIO, syscall.ENOSPC} {
		for at, done := 0, false; !done; at++ {
			mem := vfs.NewCrashableMem()
			disk := &failingAt{left: at, err: cause}
			safe := 0
			s, err := Open(disk.around(mem), "tracker", 1<<20, logger)
			if err == nil {
				safe, err = fill(s, records, "")
				if _, again := fill(s, 1, ""); err != nil && again == nil {
					t.Fatalf("%v at write %d: a store that failed goes on", cause, at)
				}
				_ = s.Close() // Close cannot write either
			}
			if done = !disk.met(); done && err != nil {
				t.Fatalf("without a failure: %v", err)
			}
			if err != nil && !errors.Is(err, cause) {
				t.Fatalf("%v at write %d: got %v", cause, at, err)
			}
			if errors.Is(cause, syscall.ENOSPC) && err != nil && api.CodeOf(err) != api.CodeNoSpace {
				t.Fatalf("full disk at write %d has code %s: %v", at, api.CodeOf(err), err)
			}
			after, err := Open(mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: rng}), "tracker", 1<<20, logger)
			if err != nil {
				t.Fatalf("seed %d, %v at write %d: open again: %v", seed, cause, at, err)
			}
			for n := range safe {
				if _, known, err := after.Get(fmt.Sprintf("%04d", n)); err != nil || !known {
					t.Fatalf("seed %d, %v at write %d: record %d of %d that were safe: %v, %v", seed, cause, at, n, safe, known, err)
				}
			}
			if err := after.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// The same holds for background flushes and compactions.
func TestStoreSurvivesFailingBackground(t *testing.T) {
	const seed = 20261122
	rng := rand.New(rand.NewPCG(seed, 0))
	noise := make([]byte, 256<<10)
	for i := range noise {
		noise[i] = byte('a' + rng.IntN(26))
	}
	for range 6 {
		at := 12 + rng.IntN(800)
		mem := vfs.NewCrashableMem()
		disk := &failingAt{left: at, err: syscall.EIO}
		s, err := Open(disk.around(mem), "tracker", 1<<20, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := fill(s, 300, string(noise)); err != nil && !strings.Contains(err.Error(), syscall.EIO.Error()) {
			t.Fatalf("seed %d, write %d: %v", seed, at, err)
		}
		_ = s.Close()
		after, err := Open(mem.CrashClone(vfs.CrashCloneCfg{}), "tracker", 1<<20, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatalf("seed %d, write %d: open again: %v", seed, at, err)
		}
		if err := after.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
