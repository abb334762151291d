package pack

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

func ownPacks(s *Store) (files []*usage) {
	for number, f := range s.sealed {
		if f.on == s.disks.Own() {
			files = append(files, &usage{tally: tally{file: number, size: f.size}, on: f.on})
		}
	}
	return files
}

// Damage between the blocks of a pack hides some from a sequential read. The index still finds them.
func TestCompactDamagedFraming(t *testing.T) {
	for back := int64(1); back <= 38; back++ { // every byte of a section's length and CID
		fs := vfs.NewMem()
		s := open(t, fs)
		put(t, s, 0, 9)
		at, err := s.find(blockOf(t, 5).Key)
		if err = errors.Join(err, s.sealAll(t.Context())); err != nil {
			t.Fatal(err)
		}
		rewrite(t, fs, s.path(at.file), func(data []byte) []byte { data[at.offset-back] ^= 2; return data })
		remove(t, s, 0, 1, 2)
		if err := s.CollectGarbage(t.Context()); err != nil || s.exists(at.file) {
			t.Fatalf("byte -%d: the pack stays: %v", back, err)
		}
		has(t, s, 9, func(i int) bool { return i > 2 })
		shut(t, s)
	}
}

// A pack stays in use if the disk that got its blocks is lost after they were indexed there.
func TestReleaseAfterCopiesAreLost(t *testing.T) {
	fs, ctx := vfs.NewMem(), t.Context()
	s := open(t, fs)
	put(t, s, 0, 5)
	shut(t, s)
	if err := errors.Join(fs.MkdirAll("/b", 0o700), diskset.Configure(fs, "/", "this repository", []string{"/b"})); err != nil {
		t.Fatal(err)
	}
	s = open(t, fs)
	defer shut(t, s)
	files := ownPacks(s)
	if err := errors.Join(s.listBlocks(ctx, files), s.moveBlocks(ctx, files[0].file, files[0].blocks, nil), s.Sync(ctx), s.disks.Retire("/b", true)); err != nil {
		t.Fatal(err)
	}
	if err := s.release(ctx, files[0], true); err == nil {
		t.Error("the pack is released")
	}
	has(t, s, 5, func(int) bool { return true })
}

// A retirement lists the blocks of a pack long before it releases it, and GC may find more meanwhile.
func TestReleaseAfterOnlyCopiesAreFound(t *testing.T) {
	fs, ctx := vfs.NewMem(), t.Context()
	s := open(t, fs)
	put(t, s, 0, 5)
	remove(t, s, 0, 1, 2, 3, 4)
	shut(t, s)
	if err := errors.Join(fs.MkdirAll("/b", 0o700), diskset.Configure(fs, "/", "this repository", []string{"/b"})); err != nil {
		t.Fatal(err)
	}
	s = open(t, fs)
	defer shut(t, s)
	put(t, s, 0, 5)
	files := ownPacks(s)
	if err := errors.Join(s.Sync(ctx), s.listBlocks(ctx, files), s.disks.Retire("/b", true), s.FindOnlyCopies(ctx)); err != nil {
		t.Fatal(err)
	}
	if err := s.release(ctx, files[0], true); !errors.Is(err, errOnlyCopy) {
		t.Errorf("the release ends with %v", err)
	}
	has(t, s, 5, func(int) bool { return true })
}

// During a shortage the packs with most garbage go first, and none is begun that does not fit.
func TestCompactDuringShortage(t *testing.T) {
	s := open(t, vfs.NewMem())
	defer shut(t, s)
	var files []uint64
	for pack := range 3 {
		put(t, s, 100+10*pack, 110+10*pack)
		at, err := s.find(blockOf(t, 100+10*pack).Key)
		if err = errors.Join(err, s.sealAll(t.Context())); err != nil {
			t.Fatal(err)
		}
		files = append(files, at.file)
	}
	remove(t, s, 100, 110, 111, 112)
	room := uint64(0)
	short := &Shortage{Ended: func() bool { return !s.exists(files[1]) }, Room: func() uint64 { return room }, Full: func() bool { return true }}
	before := s.Bytes()
	if err := s.Compact(t.Context(), short); !errors.Is(err, api.ErrNoSpace) || s.Bytes() != before {
		t.Fatalf("without room, %d bytes became %d: %v", before, s.Bytes(), err)
	} else if text := err.Error(); strings.Contains(text, "\n") || strings.Count(text, "delete or move") != 1 {
		t.Errorf("the error is not one line with one remedy: %q", text)
	}
	room = 2 * testFile
	if err := s.Compact(t.Context(), short); err != nil || !s.exists(files[0]) || s.exists(files[1]) {
		t.Fatalf("the pack with most garbage was not the only one: %v", err)
	}
	short.Ended = func() bool { return false }
	if err := s.Compact(t.Context(), short); err != nil || s.exists(files[0]) || !s.exists(files[2]) {
		t.Fatalf("not exactly the packs with garbage are gone: %v", err)
	}
	has(t, s, 130, func(i int) bool { return i > 100 && (i < 110 || i > 112) })
}

// allCorrupt is a Corruption that has recorded every block.
type allCorrupt struct{}

func (allCorrupt) Check(ds.Key) error                                  { return errors.New("corrupt") }
func (allCorrupt) RecordUnreadable(_ context.Context, err error) error { return err }

func lastingShortage() *Shortage {
	return &Shortage{Ended: func() bool { return false }, Room: func() uint64 { return 1 << 30 }, Corrupt: allCorrupt{},
		Full: func() bool { return false }}
}

// packWithGarbage stores the blocks 1 to 8 in a pack that also has a deleted one, and returns the location of block 5.
func packWithGarbage(t *testing.T, s *Store) location {
	t.Helper()
	put(t, s, 0, 9)
	at, err := s.find(blockOf(t, 5).Key)
	if err = errors.Join(err, s.sealAll(t.Context())); err != nil {
		t.Fatal(err)
	}
	remove(t, s, 0)
	return at
}

// The store recovers from a failed sync of a pack that has the copy of a corrupt block.
func TestFailedSyncOfCorruptCopy(t *testing.T) {
	var failing atomic.Bool
	fs := vfs.NewMem()
	s := open(t, errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSyncData && strings.HasSuffix(op.Path, suffix) && failing.Swap(false) {
			return syscall.EIO
		}
		return nil
	})))
	defer shut(t, s)
	at := packWithGarbage(t, s)
	rewrite(t, fs, s.path(at.file), func(data []byte) []byte { data[at.offset] ^= 1; return data })
	failing.Store(true)
	if err := s.Compact(t.Context(), lastingShortage()); !errors.Is(err, syscall.EIO) {
		t.Fatalf("the compaction ends with %v", err)
	}
	put(t, s, 9, 10)
	if err := s.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	if now, err := s.find(blockOf(t, 5).Key); err != nil || !now.samePlace(at) {
		t.Errorf("the corrupt block is at %+v, want %+v: %v", now, at, err)
	}
	if err := s.Compact(t.Context(), lastingShortage()); err != nil || s.exists(at.file) {
		t.Errorf("the pack stays: %v", err)
	}
	remove(t, s, 5)
	has(t, s, 10, func(i int) bool { return i != 0 && i != 5 })
}

// misreadFS changes one byte in the next read that covers it.
type misreadFS struct {
	vfs.FS
	offset *atomic.Int64 // in a pack; 0 for none
}

func (fs misreadFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	file, err := fs.FS.Open(name, options...)
	if err != nil || !strings.HasSuffix(name, suffix) {
		return file, err
	}
	return misreadFile{file, fs.offset}, nil
}

type misreadFile struct {
	vfs.File
	offset *atomic.Int64
}

func (f misreadFile) ReadAt(data []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(data, at)
	if bad := f.offset.Load(); bad > 0 && at <= bad && bad < at+int64(n) {
		data[bad-at] ^= 1
		f.offset.Store(0)
	}
	return n, err
}

// One bad read does not replace an intact block.
func TestCompactAfterBadRead(t *testing.T) {
	fs := misreadFS{vfs.NewMem(), new(atomic.Int64)}
	s := open(t, fs)
	defer shut(t, s)
	at := packWithGarbage(t, s)
	fs.offset.Store(at.offset)
	if err := s.Compact(t.Context(), lastingShortage()); err != nil || s.exists(at.file) || fs.offset.Load() != 0 {
		t.Errorf("the pack stays, or was not misread: %v", err)
	}
	has(t, s, 9, func(i int) bool { return i > 0 })
}

// Only a full disk is worth rewriting a pack with less than a hundredth of garbage.
func TestShortageSparesTinyGarbage(t *testing.T) {
	s := open(t, vfs.NewMem())
	defer shut(t, s)
	s.fileBytes = 30 * testFile
	put(t, s, 100, 250)
	at, err := s.find(blockOf(t, 100).Key)
	if err = errors.Join(err, s.sealAll(t.Context())); err != nil {
		t.Fatal(err)
	}
	remove(t, s, 100)
	for _, full := range []bool{false, true} {
		short := lastingShortage()
		short.Full = func() bool { return full }
		if err := s.Compact(t.Context(), short); err != nil || s.exists(at.file) == full {
			t.Errorf("full: %t, but the pack exists: %t; %v", full, s.exists(at.file), err)
		}
	}
}
