package pack

import (
	"errors"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	ds "github.com/ipfs/go-datastore"
)

func missing(t *testing.T, s *Store) *Missing {
	t.Helper()
	m, err := s.FindMissing()
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// expectMissing fails unless exactly these blocks are reported missing.
func expectMissing(t *testing.T, s *Store, want []ds.Key) {
	t.Helper()
	got, err := missing(t, s).Blocks(t.Context(), 1000)
	if err != nil {
		t.Fatal(err)
	}
	slices.SortFunc(want, func(a, b ds.Key) int { return slices.Compare([]byte(a.String()), []byte(b.String())) })
	if !slices.Equal(got, want) {
		t.Errorf("away are %d blocks, want %d", len(got), len(want))
	}
}

// Blocks that were cut off a file are reported once, also if an earlier version wrote the file
// and recorded no length.
func TestTruncated(t *testing.T) {
	for _, earlier := range []bool{false, true} {
		fs := vfs.NewMem()
		s := open(t, fs)
		for i := range 3 {
			put(t, s, i, i+1)
			if err := s.Sync(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		last := blockOf(t, 2).Key
		at, err := s.find(last)
		if err == nil && earlier {
			err = s.index.Set(fileKey(at.file), nil, pebble.Sync)
		}
		if err != nil {
			t.Fatal(err)
		}
		shut(t, s)
		rewrite(t, fs, pathOn(s.disks.Own(), at.file), func(data []byte) []byte { return data[:len(data)-1] })
		s = open(t, fs)
		expectMissing(t, s, []ds.Key{last})
		if err := missing(t, s).Forget(); err != nil {
			t.Fatal(err)
		}
		shut(t, s)
		s = open(t, fs)
		if _, err := s.Size(last); !errors.Is(err, ds.ErrNotFound) || len(missing(t, s).files) > 0 {
			t.Errorf("the block's size is read with %v, and %d files need a scan", err, len(missing(t, s).files))
		}
		shut(t, s)
	}
}

// The blocks of a lost file are reported at every start until Forget, and again if the file returns
// and is lost again. Compacted files are not reported; those of an earlier release are.
func TestMissing(t *testing.T) {
	fs := vfs.NewMem()
	s := open(t, fs)
	put(t, s, 0, 50)
	if err := s.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	remove(t, s, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30)
	if err := s.CollectGarbage(t.Context()); err != nil {
		t.Fatal(err)
	}
	at, err := s.find(blockOf(t, 1).Key)
	if err != nil {
		t.Fatal(err)
	}
	var lost []ds.Key
	for i := range 50 {
		if other, err := s.find(blockOf(t, i).Key); err == nil && other.file == at.file {
			lost = append(lost, blockOf(t, i).Key)
		}
	}
	path := pathOn(s.disks.Own(), at.file)
	reopen := func() {
		t.Helper()
		shut(t, s)
		s = open(t, fs)
	}
	move := func(from, to string) {
		t.Helper()
		if err := fs.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	reopen()
	if len(missing(t, s).files) > 0 {
		t.Errorf("%d files are missed that nothing needs", len(missing(t, s).files))
	}
	// An earlier release wrote no file keys.
	if err := s.index.DeleteRange([]byte(filePrefix), []byte(IndexPrefix+";"), pebble.Sync); err != nil {
		t.Fatal(err)
	}
	reopen()
	move(path, "/away")
	for range 2 {
		reopen()
		expectMissing(t, s, lost)
	}
	if some, err := missing(t, s).Blocks(t.Context(), 2); err != nil || len(some) != 2 {
		t.Errorf("of two blocks at most there are %d, %v", len(some), err)
	}
	if err := missing(t, s).Forget(); err != nil {
		t.Fatal(err)
	}
	expectMissing(t, s, nil)
	reopen()
	expectMissing(t, s, nil)
	move("/away", path)
	reopen()
	expectMissing(t, s, nil)
	move(path, "/away")
	reopen()
	expectMissing(t, s, lost)
	shut(t, s)
}
