package blockrepo

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// The loss of packs is reported after every start until its pins are searched, whatever its size, and the
// repository keeps its ID. The records of its blocks are dropped when the packs return.
func TestLostPacks(t *testing.T) {
	for _, blocks := range []int{30, maxCorruptBlocks / 2, maxCorruptBlocks + 1} {
		t.Run(fmt.Sprint(blocks), func(t *testing.T) {
			ctx := t.Context()
			fs := vfs.NewMem()
			s := openTestHybrid(t, fs)
			packs, err := s.ensurePacks()
			if err != nil {
				t.Fatal(err)
			}
			var changes []pack.Change
			for i := range blocks {
				key, data := blockOf(fmt.Sprint(i), 20)
				changes = append(changes, pack.Change{Key: key, Data: data})
			}
			name := []byte("name")
			if err := errors.Join(packs.Apply(ctx, changes), s.Put(ctx, RepoIDKey, name)); err != nil {
				t.Fatal(err)
			}
			reopen := func() *CorruptBlocks {
				t.Helper()
				if err := s.Close(); err != nil {
					t.Fatal(err)
				}
				s = openTestHybrid(t, fs)
				d, err := OpenCorruptBlocks(ctx, s, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
				if err != nil {
					t.Fatal(err)
				}
				must(t, errors.Join(findDisks(s, d).CheckFiles(ctx), d.disks.Reconcile(ctx)))
				return d
			}
			if d := reopen(); len(d.List()) > 0 {
				t.Errorf("%d blocks are damaged before anything was lost", len(d.List()))
			}
			movePacks(t, fs, dbPath+packsSuffix, "/away")
			want := min(blocks, maxCorruptBlocks/2)
			for range 2 {
				d := reopen()
				if got := len(d.List()); got != want || int(d.count.Load()) != want || len(d.changed) != min(want, 1) {
					t.Errorf("%d blocks are gone, and %d are said to be", blocks, got)
				}
				for _, c := range d.Conditions(time.Now()) {
					if strings.Contains(c.Message, "a pin needs it") {
						t.Errorf("nobody knows yet whether a pin needs any: %s", c.Message)
					}
				}
				if _, err := s.Get(ctx, RepoIDKey); err != nil || d.disks.Loss().ID == "" || len(d.disks.Corrupt()) > 0 {
					t.Errorf("the ID is read with %v, the loss is %+v, and %d blocks are corrupt", err, d.disks.Loss(), len(d.disks.Corrupt()))
				}
			}
			disks := reopen().disks
			disks.Searched(disks.Loss())
			if must(t, disks.Reconcile(ctx)); disks.Loss().Open() || reopen().disks.loss.Load().missing.Len() > 0 {
				t.Error("the packs are reported again after their search") // only their records open one at each start
			}
			movePacks(t, fs, "/away", dbPath+packsSuffix)
			if d := reopen(); len(d.List()) > 0 || reopen().disks.Loss().Open() {
				t.Errorf("%d blocks are gone, and their packs are back", len(d.List()))
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// countLost returns the number of blocks in missing or truncated packs.
func (s *hybridStore) countLost(ctx context.Context) (int, error) {
	packs := s.packs.Load()
	if packs == nil {
		return 0, nil
	}
	checked := packs.CheckFiles(ctx)
	missing, found := packs.FindMissing()
	lost, err := missing.Blocks(ctx, maxCorruptBlocks)
	return len(lost), errors.Join(checked, found, err)
}

// movePacks moves only the pack files of a directory.
func movePacks(t *testing.T, fs vfs.FS, from, to string) {
	t.Helper()
	names, err := fs.List(from)
	if err = errors.Join(err, fs.MkdirAll(to, 0o700)); err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if !strings.HasSuffix(name, ".car") {
			continue
		}
		if err := fs.Rename(fs.PathJoin(from, name), fs.PathJoin(to, name)); err != nil {
			t.Fatal(err)
		}
	}
}
