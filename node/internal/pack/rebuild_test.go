package pack

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A lost index is rebuilt, even if a file ends in the middle of a block.
func TestRebuild(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs)
	put(t, s, 0, 50)
	if err := s.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	last, err := s.find(blockOf(t, 49).Key)
	if err != nil {
		t.Fatal(err)
	}
	shut(t, s)
	rewrite(t, fs, pathOn(s.disks.Own(), last.file), func(data []byte) []byte { return data[:len(data)-1] })
	if err := fs.RemoveAll("/index"); err != nil {
		t.Fatal(err)
	}
	s = open(t, fs)
	has(t, s, 50, func(i int) bool { return i < 49 })
	remove(t, s, 3)
	if err := s.CollectGarbage(t.Context()); err != nil {
		t.Fatal(err)
	}
	has(t, s, 50, func(i int) bool { return i < 49 && i != 3 })
	shut(t, s)
}

// The rebuild prefers the intact one of two copies, and a file that ends in no block is compacted.
func TestRebuildAfterCorruption(t *testing.T) {
	for range 10 { // files are read in any order
		fs := vfs.NewMem()
		s := open(t, fs)
		put(t, s, 0, 5)
		if err := s.Sync(t.Context()); err != nil {
			t.Fatal(err)
		}
		at, err := s.find(blockOf(t, 4).Key)
		if err != nil {
			t.Fatal(err)
		}
		shut(t, s)
		rewrite(t, fs, pathOn(s.disks.Own(), at.file), func(data []byte) []byte { data[at.offset]++; return data })
		s = open(t, fs)
		put(t, s, 4, 5)
		shut(t, s)
		rewrite(t, fs, pathOn(s.disks.Own(), at.file), func(data []byte) []byte { return append(data, 200, 1) })
		if err := fs.RemoveAll("/index"); err != nil {
			t.Fatal(err)
		}
		s = open(t, fs)
		has(t, s, 5, func(int) bool { return true })
		remove(t, s, 0, 1, 2, 3)
		for range 2 {
			if err := s.CollectGarbage(t.Context()); err != nil {
				t.Fatal(err)
			}
			if _, err := fs.Stat(pathOn(s.disks.Own(), at.file)); err == nil {
				t.Error("the file stays although nothing in it is needed")
			}
			has(t, s, 5, func(i int) bool { return i == 4 })
			shut(t, s)
			s = open(t, fs)
		}
		shut(t, s)
	}
}

// Blocks are absent while their files are missing, and return with them.
func TestFilesMissingAndRestored(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs)
	put(t, s, 0, 20)
	shut(t, s)
	if err := fs.Rename(packsDir, "/away"); err != nil {
		t.Fatal(err)
	}
	s = open(t, fs)
	has(t, s, 20, func(int) bool { return false })
	put(t, s, 0, 5)
	if err := s.CollectGarbage(t.Context()); err != nil {
		t.Fatal(err)
	}
	shut(t, s)
	names, err := fs.List("/away")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if err := fs.Rename(fs.PathJoin("/away", name), fs.PathJoin(packsDir, name)); err != nil {
			t.Fatal(err)
		}
	}
	s = open(t, fs)
	has(t, s, 20, func(int) bool { return true })
	shut(t, s)
}
