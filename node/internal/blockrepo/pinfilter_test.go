package blockrepo

import (
	"context"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/boxo/ipld/merkledag"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/boxo/pinning/pinner/dspinner"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore/query"
	"github.com/ipfs/kubo/repo"
)

// countingStore counts the pin index queries that reach the disk.
type countingStore struct {
	repo.Datastore
	folders atomic.Int32
}

func (l *countingStore) Query(ctx context.Context, q query.Query) (query.Results, error) {
	if _, ok := pinPrefix(q.Prefix); ok {
		l.folders.Add(1)
	}
	return l.Datastore.Query(ctx, q)
}

// pinsOn returns Kubo's pinner on a new store.
func pinsOn(t *testing.T) (pinner.Pinner, *Store, *countingStore) {
	inner := &countingStore{Datastore: openTestHybrid(t, vfs.NewMem())}
	corrupt, err := OpenCorruptBlocks(t.Context(), inner, make(chan struct{}, 1), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	s := NewStore(inner, spaceFor(t, 1<<30), corrupt, true)
	pins, err := dspinner.New(t.Context(), s, merkledag.NewDAGService(nil))
	if err != nil {
		t.Fatal(err)
	}
	pins.SetAutosync(false)
	return pins, s, inner
}

// A new pin causes no queries of empty index prefixes.
func TestPinFilterSkipsQueries(t *testing.T) {
	pins, s, disk := pinsOn(t)
	pin := func(n int, mode pinner.Mode) int32 {
		t.Helper()
		before, c := disk.folders.Load(), rawBlock(t, []byte(strconv.Itoa(n))).Cid()
		if err := pins.PinWithMode(t.Context(), c, mode, "a name"); err != nil {
			t.Fatal(err)
		}
		return disk.folders.Load() - before
	}
	if asked := pin(1, pinner.Recursive); asked == 0 {
		t.Error("Kubo's pinner looks elsewhere by now")
	}
	if err := s.LoadPinFilter(t.Context()); err != nil {
		t.Fatal(err)
	}
	for n := range 100 {
		if asked := pin(1000+n, pinner.Mode(n%2)); asked > 0 {
			t.Errorf("new pin %d: the disk was asked for %d folders", n, asked)
		}
	}
	if asked := pin(1, pinner.Recursive); asked == 0 {
		t.Error("a pin from before is not looked for")
	}
}

// Loading the filter misses no pin despite concurrent pins and unpins.
func TestPinFilterMissesNoPin(t *testing.T) {
	pins, s, _ := pinsOn(t)
	dice, ctx := seeded(t), t.Context()
	mode := map[cid.Cid]pinner.Mode{}
	var reading sync.WaitGroup
	defer reading.Wait()
	for range 1500 {
		if dice.IntN(50) == 0 {
			reading.Wait()
			reading.Go(func() {
				if err := s.LoadPinFilter(ctx); err != nil {
					t.Error(err)
				}
			})
		}
		c := rawBlock(t, []byte(strconv.Itoa(dice.IntN(200)))).Cid()
		found, err := pins.CheckIfPinnedWithType(ctx, pinner.Any, false, c)
		was, pinned := mode[c]
		if err != nil || len(found) != 1 || found[0].Pinned() != pinned || pinned && found[0].Mode != was {
			t.Fatalf("%s is pinned: %v (%d), but %v, %v is found", c, pinned, was, found, err)
		}
		if pinned {
			err = pins.Unpin(ctx, c, was == pinner.Recursive)
			delete(mode, c)
		} else {
			mode[c] = [...]pinner.Mode{pinner.Recursive, pinner.Direct}[dice.IntN(2)]
			if dice.IntN(2) == 0 {
				err = pins.PinWithMode(ctx, c, mode[c], "")
			} else {
				err = pinInBatch(t, s, c, mode[c])
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
