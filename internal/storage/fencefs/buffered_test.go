package fencefs

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

const table = "db/000001.sst"

func write(t *testing.T, f *Fence, pieces [][]byte) vfs.File {
	t.Helper()
	file, err := f.Create(table, vfs.WriteCategoryUnspecified)
	for _, piece := range pieces {
		if err == nil {
			_, err = file.Write(piece)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func pieces() (all [][]byte, whole []byte) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 100 {
		piece := make([]byte, random.IntN(8<<10))
		for i := range piece {
			piece[i] = byte(random.Uint32())
		}
		all, whole = append(all, piece), append(whole, piece...)
	}
	return all, whole
}

// Every kind of sync, and Close, flushes the buffer.
func TestBufferedTable(t *testing.T) {
	all, whole := pieces()
	for name, end := range map[string]func(vfs.File) error{
		"sync": vfs.File.Sync,
		"data": vfs.File.SyncData,
		"part": func(f vfs.File) error { _, err := f.SyncTo(int64(len(whole))); return errors.Join(err, f.Sync()) },
	} {
		fs := vfs.NewCrashableMem()
		if err := fs.MkdirAll("db", 0o755); err != nil {
			t.Fatal(err)
		}
		f := New(fs, "db", "test")
		file := write(t, f, all)
		if err := errors.Join(end(file), f.syncDir(), syncRoot(fs)); err != nil {
			t.Fatal(err)
		}
		crashed := fs.CrashClone(vfs.CrashCloneCfg{})
		if err := errors.Join(file.Close(), f.Err()); err != nil {
			t.Fatal(err)
		}
		for _, fs := range []vfs.FS{fs, crashed} {
			if got, err := read(fs); err != nil || !bytes.Equal(got, whole) {
				t.Errorf("%s: %d bytes of %d, %v", name, len(got), len(whole), err)
			}
		}
	}
}

func syncRoot(fs vfs.FS) error {
	root, err := fs.OpenDir("/")
	if err != nil {
		return err
	}
	return errors.Join(root.Sync(), root.Close())
}

func read(fs vfs.FS) ([]byte, error) {
	file, err := fs.Open(table)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(file)
}

// A failed flush trips the fence like any failed write.
func TestBufferedTableFails(t *testing.T) {
	all, _ := pieces()
	for name, end := range map[string]func(vfs.File) error{"sync": vfs.File.Sync, "data": vfs.File.SyncData, "close": vfs.File.Close} {
		fs := vfs.NewMem()
		if err := fs.MkdirAll("db", 0o755); err != nil {
			t.Fatal(err)
		}
		broken := errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileWrite {
				return errorfs.ErrInjected
			}
			return nil
		}))
		f := New(broken, "db", "test")
		file := write(t, f, all[:2])
		if err := f.Err(); err != nil {
			t.Fatalf("before it is written: %v", err)
		}
		if err := end(file); err != nil || !errors.Is(f.Err(), errorfs.ErrInjected) {
			t.Errorf("%s: %v, %v", name, err, f.Err())
		}
	}
}
