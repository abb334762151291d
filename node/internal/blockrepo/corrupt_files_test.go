package blockrepo

import (
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	blocks "github.com/ipfs/go-block-format"
)

// corruptTable flips a bit in the middle of a closed database's table of blocks. The pack index has a tiny one of its own.
func corruptTable(t *testing.T, fs vfs.FS, dir string) {
	t.Helper()
	names, err := fs.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if info, err := fs.Stat(fs.PathJoin(dir, name)); err != nil || !strings.HasSuffix(name, ".sst") || info.Size() < 16<<10 {
			continue
		}
		f, err := fs.OpenReadWrite(fs.PathJoin(dir, name), vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		data, err := io.ReadAll(f)
		if err != nil {
			t.Fatal(err)
		}
		data[len(data)/2] ^= 4
		if _, err = f.WriteAt(data[len(data)/2:][:1], int64(len(data)/2)); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		return
	}
	t.Fatal("there is no table")
}

// Rewritten and new blocks are readable although an older table is corrupt. (INV-PINNED)
func TestRewriteOverCorruptTable(t *testing.T) {
	ctx, fs := t.Context(), vfs.NewMem()
	s := openTestHybrid(t, fs)
	var old, later []blocks.Block
	for i := range 4000 {
		b := rawBlock(t, append(random(1000), fmt.Sprint(i)...))
		if i%2 == 1 {
			later = append(later, b)
			continue
		}
		old = append(old, b)
		if err := s.Put(ctx, Key(b.Cid()), b.RawData()); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.db.DB.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	corruptTable(t, fs, dbPath)
	s = openTestHybrid(t, fs)
	defer s.Close()
	d, err := OpenCorruptBlocks(ctx, s, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	store := NewStore(s, &Space{}, d, true)
	lost := 0
	for _, b := range old {
		if has, err := store.Has(ctx, Key(b.Cid())); err != nil {
			t.Fatal(err)
		} else if !has {
			lost++
		}
	}
	if lost == 0 || lost == len(old) {
		t.Fatalf("%d blocks are lost", lost)
	}
	for _, b := range append(later, old...) {
		if err := store.Put(ctx, Key(b.Cid()), b.RawData()); err != nil {
			t.Fatal(err)
		}
	}
	lost = 0
	for _, b := range append(later, old...) {
		size, err := store.GetSize(ctx, Key(b.Cid()))
		if err != nil || size != len(b.RawData()) {
			lost++
		}
	}
	if lost > 0 || len(d.List()) > 0 {
		t.Errorf("written anew, %d blocks are missing, and %d count as damaged", lost, len(d.List()))
	}
}
