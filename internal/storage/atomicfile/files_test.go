package atomicfile

import (
	"errors"
	"io"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// failAt fails the given write and all later ones. The returned function reports whether it was reached.
func failAt(fs vfs.FS, write int) (vfs.FS, func() bool) {
	left := write
	return errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsRead {
			return nil
		}
		if left--; left < 0 {
			return errorfs.ErrInjected
		}
		return nil
	})), func() bool { return left < 0 }
}

func read(t *testing.T, fs vfs.FS, path string) string {
	t.Helper()
	file, err := fs.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(file)
	if err = errors.Join(err, file.Close()); err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// After a failure or crash at any write the file has its old or its new content, and the new one if
// Replace succeeded.
func TestReplace(t *testing.T) {
	for at, done := 0, false; !done; at++ {
		mem := vfs.NewCrashableMem()
		if err := errors.Join(MakeDir(mem, "/folder"), Replace(mem, "/folder/file", []byte("old"))); err != nil {
			t.Fatal(err)
		}
		fs, failed := failAt(mem, at)
		err := Replace(fs, "/folder/file", []byte("a new one"))
		if done = !failed(); done != (err == nil) {
			t.Fatalf("write %d failed: %v", at, err)
		}
		for name, disk := range map[string]vfs.FS{"disk": mem, "disk after a crash": mem.CrashClone(vfs.CrashCloneCfg{})} {
			if got := read(t, disk, "/folder/file"); got != "a new one" && (done || got != "old") {
				t.Errorf("write %d failed: the %s has %q", at, name, got)
			}
		}
	}
}

// A failing write function replaces nothing and leaves no temporary file.
func TestReplaceWithFailingWriter(t *testing.T) {
	mem, half := vfs.NewMem(), errors.New("no more")
	if err := Replace(mem, "/file", []byte("old")); err != nil {
		t.Fatal(err)
	}
	err := ReplaceWith(mem, "/file", func(out io.Writer) error {
		_, err := out.Write([]byte("ne"))
		return errors.Join(err, half)
	})
	if !errors.Is(err, half) {
		t.Errorf("got %v", err)
	}
	if got := read(t, mem, "/file"); got != "old" {
		t.Errorf("the file has %q", got)
	}
	if names, err := mem.List("/"); err != nil || len(names) != 1 {
		t.Errorf("there are %q, %v", names, err)
	}
}

// The directory and its parents survive a crash after MakeDir returns.
func TestMakeDir(t *testing.T) {
	mem := vfs.NewCrashableMem()
	if err := MakeDir(mem, "/a/b/c"); err != nil {
		t.Fatal(err)
	}
	if _, err := mem.CrashClone(vfs.CrashCloneCfg{}).Stat("/a/b/c"); err != nil {
		t.Error(err)
	}
}
