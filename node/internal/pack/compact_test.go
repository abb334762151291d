package pack

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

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
	files := s.filesOn(s.disks.Own())
	if err := errors.Join(s.scanUsage(ctx, files, true), s.moveBlocks(ctx, files[0].file, files[0].blocks), s.Sync(ctx), s.disks.Retire("/b", true)); err != nil {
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
	files := s.filesOn(s.disks.Own())
	if err := errors.Join(s.Sync(ctx), s.scanUsage(ctx, files, true), s.disks.Retire("/b", true), s.FindOnlyCopies(ctx, 1)); err != nil {
		t.Fatal(err)
	}
	if err := s.release(ctx, files[0], true); !errors.Is(err, errOnlyCopy) {
		t.Errorf("the release ends with %v", err)
	}
	has(t, s, 5, func(int) bool { return true })
}
