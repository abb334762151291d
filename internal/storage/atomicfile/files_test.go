package atomicfile

import (
	"errors"
	"io"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// failAt fails one write to the disk and all that follow, as a disk does that is
// gone, and says whether it came to that.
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

// Whichever write fails, and when the power does at that moment or afterwards,
// the file has its old content or the new, and the new one once that was said.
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

// What ends in the middle replaces nothing and leaves nothing behind.
func TestReplaceWithHalf(t *testing.T) {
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

// A folder that was said to be there is there after a crash, with its parents.
func TestMakeDir(t *testing.T) {
	mem := vfs.NewCrashableMem()
	if err := MakeDir(mem, "/a/b/c"); err != nil {
		t.Fatal(err)
	}
	if _, err := mem.CrashClone(vfs.CrashCloneCfg{}).Stat("/a/b/c"); err != nil {
		t.Error(err)
	}
}
