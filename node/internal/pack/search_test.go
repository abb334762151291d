package pack

import (
	"encoding/binary"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// damagedPack stores nine blocks in one pack, and changes a byte before the data of one.
func damagedPack(t *testing.T, block int, back int64, flip byte) (vfs.FS, uint64) {
	fs := vfs.NewMem()
	s := open(t, fs)
	put(t, s, 0, 9)
	at, err := s.find(blockOf(t, block).Key)
	if err != nil {
		t.Fatal(err)
	}
	shut(t, s)
	rewrite(t, fs, pathOn(s.disks.Own(), at.file), func(data []byte) []byte { data[at.offset-back] ^= flip; return data })
	return fs, at.file
}

// A rebuild finds the blocks behind damaged framing, so that the pack can be compacted.
func TestRebuildSearchesDamagedPack(t *testing.T) {
	for _, block := range []int{0, 5, 8} {
		for _, back := range []int64{36, 37, 38} { // the CID's version, and the length
			for _, flip := range []byte{2, 0x80} {
				fs, file := damagedPack(t, block, back, flip)
				if err := fs.RemoveAll("/index"); err != nil {
					t.Fatal(err)
				}
				t.Logf("block %d, byte -%d ^ %#x", block, back, flip)
				s := open(t, fs)
				has(t, s, 9, func(int) bool { return true })
				remove(t, s, 1, 2, 3)
				if err := s.CollectGarbage(t.Context()); err != nil || s.exists(file) {
					t.Fatalf("the pack stays: %v", err)
				}
				has(t, s, 9, func(i int) bool { return i == 0 || i > 3 })
				shut(t, s)
			}
		}
	}
}

// An earlier release indexed such a pack only up to the damage.
func TestCompactionIndexesUnparsedPack(t *testing.T) {
	fs, file := damagedPack(t, 5, 36, 2)
	s := open(t, fs)
	defer shut(t, s)
	remove(t, s, 5, 6, 7, 8)
	mark := binary.BigEndian.AppendUint64([]byte(unparsedPrefix), file)
	if err := errors.Join(s.index.Set(mark, nil, pebble.Sync), s.loadUnparsed(), s.CollectGarbage(t.Context())); err != nil {
		t.Fatal(err)
	}
	has(t, s, 9, func(int) bool { return true })
	remove(t, s, 0, 1, 2)
	if err := s.CollectGarbage(t.Context()); err != nil || s.exists(file) {
		t.Fatalf("the pack stays: %v", err)
	}
	has(t, s, 9, func(i int) bool { return i > 2 })
}
