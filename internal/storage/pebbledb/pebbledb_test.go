package pebbledb

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
)

func config(fs vfs.FS) Config {
	return Config{FS: fs, Name: "test", Format: pebble.FormatNewest}
}

func isTable(path string) bool { return strings.HasSuffix(path, ".sst") }

// filled returns a file system with a database of one table.
func filled(t *testing.T) *vfs.MemFS {
	t.Helper()
	fs := vfs.NewMem()
	db, fence, err := Open("db", config(fs))
	if err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		if err := db.Set(fmt.Appendf(nil, "%03d", i), make([]byte, 100), pebble.NoSync); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(db.Flush(), fence.Err(), db.Close()); err != nil {
		t.Fatal(err)
	}
	return fs
}

// tryRead opens a database, reads one key and closes it.
func tryRead(fs vfs.FS) (opened, read error) {
	db, _, err := Open("db", config(fs))
	if err != nil {
		return err, nil
	}
	_, closer, read := db.Get([]byte("050"))
	if read == nil {
		read = closer.Close()
	}
	return db.Close(), read
}

// Corruption found while running is reported at the next Open, unless it was transient.
func TestCorruptionIsRemembered(t *testing.T) {
	for _, lasting := range []bool{true, false} {
		fs := faultfs.New(filled(t))
		db, fence, err := Open("db", config(fs))
		if err != nil {
			t.Fatal(err)
		}
		fs.Set(faultfs.Plan{Lasting: true, Count: -1, Match: isTable})
		if _, _, err := db.Get([]byte("050")); err == nil {
			t.Fatal("wrong bytes were read")
		}
		if fence.Err() == nil {
			t.Error("writing goes on")
		}
		if err := db.Close(); err != nil {
			t.Error(err)
		}
		if !lasting {
			fs.Heal()
		}
		for n := range 2 {
			opened, read := tryRead(fs)
			if errors.Is(opened, ErrDamaged) != lasting || read != nil {
				t.Errorf("start %d, lasting %t: %v, %v", n, lasting, opened, read)
			}
		}
	}
}

// A missing or resized table is corruption; an I/O error is not.
func TestCorruptionIsClassified(t *testing.T) {
	for _, loss := range []string{"gone", "empty", "first half"} {
		fs := filled(t)
		names, err := fs.List("db")
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if isTable(name) {
				if _, err := faultfs.Lose(fs, "db/"+name, loss); err != nil {
					t.Fatal(err)
				}
			}
		}
		if opened, _ := tryRead(fs); !errors.Is(opened, ErrDamaged) {
			t.Errorf("%s: %v", loss, opened)
		}
	}
	fs := faultfs.New(filled(t))
	fs.Set(faultfs.Plan{Kind: faultfs.EIO, Count: -1})
	if opened, _ := tryRead(fs); opened == nil || errors.Is(opened, ErrDamaged) {
		t.Errorf("a disk that cannot be read: %v", opened)
	}
}

// Bad reads after a failed write do not mark the database corrupt.
func TestFailedWriteIsNotCorruption(t *testing.T) {
	base := filled(t)
	var broken atomic.Bool
	fs := errorfs.Wrap(base, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if broken.Load() && op.Kind.ReadOrWrite() == errorfs.OpIsWrite && isTable(op.Path) {
			return errorfs.ErrInjected
		}
		return nil
	}))
	db, fence, err := Open("db", config(fs))
	if err != nil {
		t.Fatal(err)
	}
	broken.Store(true)
	_ = db.Set([]byte("050"), nil, pebble.NoSync)
	_ = db.Flush() // may appear to succeed
	_, _, _ = db.Get([]byte("050"))
	if fence.Err() == nil {
		t.Error("the failure was not reported")
	}
	_ = db.Close()
	if opened, read := tryRead(base); opened != nil || read != nil {
		t.Errorf("after the start: %v, %v", opened, read)
	}
}
