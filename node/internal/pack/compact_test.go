package pack

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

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
	if err := errors.Join(s.listBlocks(ctx, files), s.moveBlocks(ctx, files[0].file, files[0].blocks), s.Sync(ctx), s.disks.Retire("/b", true)); err != nil {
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
