package countfs

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestCounts(t *testing.T) {
	fs := New(vfs.NewMem(), "/a")
	files := map[string]vfs.File{}
	for _, name := range []string{"/a/1", "/a/2", "/ab/1"} {
		made := fs.MkdirAll(fs.PathDir(name), 0o700)
		f, err := fs.OpenReadWrite(name, vfs.WriteCategoryUnspecified)
		if err = errors.Join(made, err); err != nil {
			t.Fatal(err)
		}
		_, err = f.WriteAt(make([]byte, 4*near), 0)
		if err = errors.Join(err, f.SyncData()); err != nil {
			t.Fatal(err)
		}
		files[name] = f
	}
	for _, read := range []struct {
		name          string
		offset, seeks int64
	}{{"/a/1", 0, 1}, {"/ab/1", 0, 1}, {"/a/1", near, 1}, {"/a/1", 3 * near, 2}, {"/a/1", 0, 3}, {"/a/2", 10, 4}} {
		if _, err := files[read.name].ReadAt(make([]byte, 10), read.offset); err != nil || fs.Counts("/a").Seeks != read.seeks {
			t.Fatalf("after %+v: %+v, %v", read, fs.Counts("/a"), err)
		}
	}
	if got, want := fs.Counts(), (Counts{Seeks: 5, Reads: 6, BytesRead: 60, BytesWritten: 12 * near, Flushes: 3}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if fs.Reset(); fs.Counts() != (Counts{}) {
		t.Errorf("after a reset: %+v", fs.Counts())
	}
}
