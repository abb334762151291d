package target_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target/targettest"
)

func mustOpen(t *testing.T, c target.Config) target.Target {
	t.Helper()
	to, err := target.Open(c)
	if err != nil {
		t.Fatal(err)
	}
	return to
}

func TestDirectory(t *testing.T) {
	targettest.Conform(t, func(t *testing.T) target.Target {
		return mustOpen(t, target.Config{Location: t.TempDir() + "/archive/"})
	})
}

func TestDirectoryInMemory(t *testing.T) {
	targettest.Conform(t, func(*testing.T) target.Target { return target.Directory(vfs.NewMem(), "/archive") })
}

func TestDirectoryIsPrivate(t *testing.T) {
	root := filepath.Join(t.TempDir(), "archive")
	targettest.Put(t, mustOpen(t, target.Config{Location: root}), "a/b", nil)
	for name, want := range map[string]fs.FileMode{".": 0o700, "a": 0o700, "a/b": 0o600} {
		if info, err := os.Stat(filepath.Join(root, name)); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
}

// Nothing is written in place of a file system that is not mounted, or no longer.
func TestDirectoryNotMounted(t *testing.T) {
	mem := vfs.NewMem()
	vanished := target.Directory(mem, "/archive")
	targettest.Put(t, vanished, "a", nil)
	onlyRead := target.Directory(mem, "/archive")
	targettest.WantContent(t, onlyRead, "a", nil)
	if err := mem.RemoveAll("/archive"); err != nil {
		t.Fatal(err)
	}
	for _, to := range []target.Target{vanished, onlyRead, target.Directory(mem, "/mnt/archive")} {
		targettest.WantError(t, to.Put(t.Context(), "new/b", strings.NewReader(""), 0), to.String(), "mount the file system")
	}
	if names, err := mem.List("/"); err != nil || len(names) != 0 {
		t.Errorf("created %q, %v", names, err)
	}
}

// The disk fills up at every write in turn. Another process then stores a second object, and the
// power fails. What was acknowledged is there, and nothing is partial.
func TestDirectoryPowerCut(t *testing.T) {
	for at, done := 0, false; !done; at++ {
		mem, left := vfs.NewCrashableMem(), at
		full := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
				if left--; left < 0 {
					return syscall.ENOSPC
				}
			}
			return nil
		}))
		err := target.Directory(full, "/archive").Put(t.Context(), "packs/ab/1", strings.NewReader("one"), 3)
		if done = err == nil; done {
			targettest.WantContent(t, target.Directory(mem.CrashClone(vfs.CrashCloneCfg{}), "/archive"), "packs/ab/1", []byte("one"))
		} else {
			targettest.WantError(t, err, "/archive", "packs/ab/1", "the target is full")
		}
		targettest.Put(t, target.Directory(mem, "/archive"), "packs/ab/2", []byte("two"))
		after := target.Directory(mem.CrashClone(vfs.CrashCloneCfg{}), "/archive")
		targettest.WantContent(t, after, "packs/ab/2", []byte("two"))
		if got, err := targettest.Get(t.Context(), after, "packs/ab/1", 0, -1); string(got) != "one" && !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("write %d failed: got %q, %v", at, got, err)
		}
		if err := target.Directory(mem, "/archive").Delete(t.Context(), "packs/ab/2"); err != nil {
			t.Fatal(err)
		}
		if _, err := mem.CrashClone(vfs.CrashCloneCfg{}).Stat("/archive/packs/ab/2"); err == nil {
			t.Error("a deleted object came back")
		}
	}
}

func TestLimitIsSharedByBothDirections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, data := vfs.NewMem(), targettest.Random(50_000)
		targettest.Put(t, target.Directory(mem, "/archive"), "old", data)
		to, start := target.LimitedDirectory(mem, "/archive", 10_000), time.Now()
		var reader sync.WaitGroup
		reader.Go(func() { targettest.WantContent(t, to, "old", data) })
		targettest.Put(t, to, "new", data)
		reader.Wait()
		if took := time.Since(start); took < 9800*time.Millisecond || took > 10*time.Second {
			t.Errorf("100 kB at 10 kB/s took %s", took)
		}
	})
}
