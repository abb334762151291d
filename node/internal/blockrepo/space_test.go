package blockrepo

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/diskset"
)

// spaceFor returns a Space that always measures the given free bytes.
func spaceFor(t *testing.T, bytes uint64) *Space {
	s := NewSpace(t.TempDir(), bytes, 1, nil, func(context.Context) (uint64, error) { return 0, nil })
	s.Enforce()
	return s
}

// A large block needs its size on disk, and a small one twice that.
func TestSpaceForWhatIsWritten(t *testing.T) {
	const room = 20 * largeBlockSize
	for _, test := range []struct {
		name         string
		small, large int // blocks
		full         string
	}{
		{name: "large ones fill it", large: 20},
		{name: "too many large ones", large: 21, full: "no space for 1.3 MiB of blocks: "},
		{name: "small ones take half of it", small: 20},
		{name: "too many small ones", small: 21, full: "which need 1.3 MiB because blocks below 64 KiB may be written twice"},
		{name: "both", small: 10, large: 10},
		{name: "too many of both", small: 12, large: 10, full: "which need 1.4 MiB because blocks below 64 KiB may be written twice"},
	} {
		t.Run(test.name, func(t *testing.T) {
			ctx := t.Context()
			inner := openTestHybrid(t, vfs.NewMem())
			corrupt, err := OpenCorruptBlocks(ctx, inner, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			s := NewStore(inner, spaceFor(t, room), corrupt, true)
			b, err := s.Batch(ctx)
			if err != nil {
				t.Fatal(err)
			}
			for i := range test.small + test.large {
				data := bytes.Repeat([]byte{byte(i)}, largeBlockSize)
				if i < test.small {
					data = data[:largeBlockSize/2]
				}
				if err := b.Put(ctx, Key(rawBlock(t, data).Cid()), data); err != nil {
					t.Fatal(err)
				}
			}
			err = b.Commit(ctx)
			if test.full == "" && err != nil || test.full != "" && (api.CodeOf(err) != api.CodeNoSpace || !strings.Contains(err.Error(), test.full)) {
				t.Errorf("got %v, want %q", err, test.full)
			}
			if err != nil && test.small == 0 && strings.Contains(err.Error(), "twice") {
				t.Errorf("it speaks of what is not so: %v", err)
			}
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

// Writes in progress count against free space, even across measurements.
func TestWritesInProgressCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := spaceFor(t, 10*largeBlockSize)
		var most writeSize
		for range 6 {
			most.add(largeBlockSize)
		}
		written, err := s.admit(t.Context(), most, false)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * measurementTTL)
		if _, err := s.admit(t.Context(), most, false); api.CodeOf(err) != api.CodeNoSpace {
			t.Errorf("what is being written is given to others: %v", err)
		}
		written()
		time.Sleep(2 * measurementTTL)
		again, err := s.admit(t.Context(), most, false)
		if err != nil {
			t.Fatalf("what was written counts though nothing is used: %v", err)
		}
		again()
	})
}

// A disk without free inodes has no space for blocks.
func TestNoInodes(t *testing.T) {
	s := spaceFor(t, 1<<20)
	s.outOfInodes = func(string) bool { return true }
	if free, err := s.Free(t.Context()); err != nil || free != 0 {
		t.Errorf("%d bytes are free, %v", free, err)
	}
	_, err := s.admit(t.Context(), writeSize{blocks: 1, disk: 1}, false)
	if api.CodeOf(err) != api.CodeNoSpace || !strings.Contains(err.Error(), "out of inodes") {
		t.Error(err)
	}
}

// A separate database disk limits block writes only when it is full, and the error then names it.
func TestDatabaseOnAnotherDisk(t *testing.T) {
	for database, want := range map[uint64]uint64{101: 1000, 100: 0} {
		s := NewSpace(t.TempDir(), 0, 100, nil, nil)
		s.layout = Layout{Blocks: "/large", Database: "/small"}
		s.diskUsage = func(dir string) (free, total uint64, err error) {
			return map[string]uint64{"/large": 1100, "/small": database}[dir], 2000, nil
		}
		s.Enforce()
		if free, err := s.Free(t.Context()); err != nil || free != want {
			t.Errorf("%d bytes are free, %v; want %d", free, err, want)
		}
		if _, err := s.admit(t.Context(), writeSize{blocks: 1, disk: 1}, false); want == 0 && (err == nil || !strings.Contains(err.Error(), "disk of the IPFS database")) {
			t.Errorf("a write to a full disk: %v", err)
		}
	}
}

// With several disks, the error does not blame the repository's directory for another disk.
func TestNoSpaceOnSeveralDisks(t *testing.T) {
	for _, test := range []struct {
		database, packs uint64 // free bytes
		repair          bool
	}{{1000, 10, false}, {1000, 10, true}, {10, 1000, false}} {
		s := NewSpace(t.TempDir(), 0, 100, nil, nil)
		s.diskUsage = func(string) (free, total uint64, err error) { return test.database, 2000, nil }
		s.packDisks = func() ([]diskset.Space, uint64) { return []diskset.Space{{Free: test.packs, Total: 2000}}, 0 }
		s.Enforce()
		_, err := s.admit(t.Context(), writeSize{blocks: 1, disk: 1}, test.repair)
		if api.CodeOf(err) != api.CodeNoSpace || strings.Count(err.Error(), "cluster-ctl disks ls") != 1 ||
			strings.Contains(err.Error(), "/") || strings.Contains(err.Error(), "database") != (test.database < test.packs) {
			t.Errorf("%+v: %v", test, err)
		}
	}
}
