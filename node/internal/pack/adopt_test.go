package pack

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func copyDir(t *testing.T, fs vfs.FS, from, to string) {
	t.Helper()
	if err := fs.RemoveAll(to); err != nil {
		t.Fatal(err)
	}
	if _, err := vfs.Clone(fs, fs, from, to); err != nil {
		t.Fatal(err)
	}
}

func collectGarbage(t *testing.T, s *Store) {
	t.Helper()
	if err := s.CollectGarbage(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// An older index learns the packs that were written since, also those to which compaction has moved its blocks.
func TestUnknownPacksAreIndexed(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs)
	put(t, s, 0, 20)
	shut(t, s)
	copyDir(t, fs, "/index", "/older")
	s = open(t, fs)
	put(t, s, 20, 50)
	remove(t, s, 0, 1, 2, 3, 4)
	collectGarbage(t, s)
	shut(t, s)
	copyDir(t, fs, "/older", "/index")
	for range 2 {
		s = open(t, fs)
		collectGarbage(t, s)
		has(t, s, 50, func(i int) bool { return i >= 5 })
		shut(t, s)
	}
}

// Of a pack that is longer than recorded, only the new and intact blocks are indexed. Its incomplete end does
// not keep it from being removed.
func TestLongerPackIsIndexed(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs)
	put(t, s, 0, 2)
	if err := s.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	remove(t, s, 0)
	if err := s.index.Flush(); err != nil {
		t.Fatal(err)
	}
	if err := s.index.Checkpoint("/older"); err != nil {
		t.Fatal(err)
	}
	put(t, s, 2, 6)
	hole, err := s.find(blockOf(t, 3).Key)
	if err != nil {
		t.Fatal(err)
	}
	shut(t, s)
	rewrite(t, fs, pathOn(s.disks.Own(), hole.file), func(data []byte) []byte { data[hole.offset]++; return data[:len(data)-1] })
	copyDir(t, fs, "/older", "/index")
	s = open(t, fs)
	has(t, s, 6, func(i int) bool { return i == 1 || i == 2 || i == 4 })
	remove(t, s, 1, 2, 4)
	if collectGarbage(t, s); s.Bytes() > 0 {
		t.Errorf("%d bytes are left", s.Bytes())
	}
	shut(t, s)
}

// The blocks that a killed process did not sync are durable before they are indexed.
func TestAdoptedBlocksAreDurable(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s := open(t, fs)
	root, err := fs.OpenDir("/")
	if err == nil {
		err = errors.Join(root.Sync(), root.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	put(t, s, 0, 3)
	if err := errors.Join(s.unsynced[0].close(), s.index.Close()); err != nil {
		t.Fatal(err)
	}
	s = open(t, fs)
	has(t, s, 3, func(int) bool { return true })
	if err := s.index.Flush(); err != nil {
		t.Fatal(err)
	}
	after := open(t, fs.CrashClone(vfs.CrashCloneCfg{}))
	has(t, after, 3, func(int) bool { return true })
	shut(t, after)
	shut(t, s)
}

// A pack that returns after it was forgotten brings back no deleted block.
func TestForgottenPackIsNotScanned(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs)
	put(t, s, 0, 5)
	remove(t, s, 1)
	shut(t, s)
	if err := fs.Rename(packsDir, "/away"); err != nil {
		t.Fatal(err)
	}
	s = open(t, fs)
	if err := missing(t, s).Forget(); err != nil {
		t.Fatal(err)
	}
	shut(t, s)
	copyDir(t, fs, "/away", packsDir)
	s = open(t, fs)
	has(t, s, 5, func(i int) bool { return i != 1 })
	shut(t, s)
}
