package pack

import (
	"bytes"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"
)

// watchedFS counts open packs and the bytes read and prefetched.
type watchedFS struct {
	vfs.FS
	open       atomic.Int64 // the store also opens packs in the background
	read, told int64        // bytes
}

type watchedFile struct {
	vfs.File
	fs *watchedFS
}

func (w *watchedFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := w.FS.Open(name, options...)
	if _, isPack := numberOf(w.PathBase(name)); err != nil || !isPack {
		return f, err
	}
	w.open.Add(1)
	return watchedFile{f, w}, nil
}

func (f watchedFile) Prefetch(_, length int64) error { f.fs.told += length; return nil }
func (f watchedFile) Close() error                   { f.fs.open.Add(-1); return f.File.Close() }
func (f watchedFile) ReadAt(p []byte, at int64) (int, error) {
	f.fs.read += int64(len(p))
	return f.File.ReadAt(p, at)
}

// Each block but the first is prefetched once before it is read, within the read-ahead distance.
func TestPrefetcherReadsAhead(t *testing.T) {
	const blocks, size = 64, 1 << 20
	fs := &watchedFS{FS: vfs.NewMem()}
	s := open(t, fs)
	defer shut(t, s)
	for i := range blocks {
		if err := s.Apply(t.Context(), []Change{{blockOf(t, i).Key, bytes.Repeat([]byte{byte(i)}, size)}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	before, farthest := fs.open.Load(), int64(0)
	series := NewPrefetcher(blocks, func(i int) ds.Key { return blockOf(t, i).Key })
	for i := range blocks {
		data, err := series.Get(s, blockOf(t, i).Key)
		if err != nil || len(data) != size || data[size-1] != byte(i) {
			t.Fatalf("block %d reads %d bytes, %v", i, len(data), err)
		}
		ahead := size + fs.told - fs.read
		if ahead > int64(i+1)*prefetchStep || ahead < min(prefetchStep, int64(blocks-1-i)*size) || fs.open.Load() > before+2 {
			t.Fatalf("at block %d the disk is %d bytes ahead, in %d files", i, ahead, fs.open.Load()-before)
		}
		farthest = max(farthest, ahead)
	}
	series.Close()
	if farthest <= prefetchBytes-prefetchStep || farthest > prefetchBytes || fs.told != fs.read-size || fs.open.Load() != before {
		t.Errorf("it was %d bytes ahead at most, %d were told and %d read, %d files stay open", farthest, fs.told, fs.read, fs.open.Load()-before)
	}
}

// Absent, deleted, moved and out-of-order blocks behave as with Store.Get.
func TestPrefetcherDuringCompaction(t *testing.T) {
	const blocks = 60
	s := open(t, vfs.NewMem())
	defer shut(t, s)
	put(t, s, 0, blocks-5)
	series := NewPrefetcher(blocks, func(i int) ds.Key { return blockOf(t, i).Key })
	defer series.Close()
	get := func(i int, present bool) {
		t.Helper()
		want := blockOf(t, i)
		data, err := series.Get(s, want.Key)
		if present && (err != nil || !bytes.Equal(data, want.Data)) || !present && !errors.Is(err, ds.ErrNotFound) {
			t.Fatalf("block %d is there: %v, and reads %d bytes, %v", i, present, len(data), err)
		}
	}
	get(0, true)
	for i := 1; i < blocks; i += 2 {
		remove(t, s, i)
	}
	if err := s.CollectGarbage(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i := range blocks {
		get(i, i%2 == 0 && i < blocks-5)
	}
	get(2, true)
	get(4, true)
}
