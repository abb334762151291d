package peerread

import (
	"context"
	"fmt"
	"iter"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// fetched makes one request, and returns how many of its blocks came from the members.
func (w *world) fetched(t *testing.T, c *Cache, ids ...cid.Cid) int {
	t.Helper()
	before, read := w.asked.Load(), CacheOf(c.Begin(t.Context())).Wrap(w.read)
	for _, id := range ids {
		for b, err := range read(t.Context(), []cid.Cid{id}) {
			if err != nil || string(b.RawData()) != string(w.held[id].RawData()) {
				t.Fatalf("wrong block for %s: %v", id, err)
			}
		}
	}
	return int(w.asked.Load() - before)
}

func (w *world) putMany(count, size int) (ids []cid.Cid) {
	for range count {
		ids = append(ids, put(w.held, fmt.Sprintf("%*d", size, len(w.held))))
	}
	return ids
}

func TestCacheExpiresHoweverOftenItIsUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, c := newWorld(), NewCache(1<<20)
		id := put(w.held, "block")
		for step, want := range []int{1, 0, 0, 0, 1, 0} {
			if got := w.fetched(t, c, id); got != want {
				t.Errorf("step %d: %d fetches, want %d", step, got, want)
			}
			time.Sleep(MaxAge / 4)
		}
		if err, s := c.Sweep(t.Context()), c.Stats(); err != nil || s.Bytes == 0 || s.BlockHits != 4 || s.BlockMisses != 2 {
			t.Errorf("%+v, %v", s, err)
		}
		view := CacheOf(c.Begin(t.Context()))
		for range view.Wrap(w.read)(t.Context(), []cid.Cid{id}) {
			view.AddPath(id, "name", Resolution{Target: id})
		}
		time.Sleep(MaxAge / 2)
		if _, found := view.Path(id, "name"); found {
			t.Error("a path outlasted the block that it came from")
		}
		if err, s := c.Sweep(t.Context()), c.Stats(); err != nil || s.Bytes != 0 {
			t.Errorf("after expiry: %+v, %v", s, err)
		}
	})
}

func TestClearCoversReadsInFlight(t *testing.T) {
	w, c := newWorld(), NewCache(1<<20)
	ids := w.putMany(2, 10)
	w.fetched(t, c, ids[0])
	view := CacheOf(c.Begin(t.Context()))
	read := view.Wrap(func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		c.Clear()
		return w.read(ctx, wanted)
	})
	for range read(t.Context(), ids) {
		view.AddPath(ids[0], "name", Resolution{Target: ids[1]})
	}
	if bytes, got := c.Stats().Bytes, w.fetched(t, c, ids...); bytes != 0 || got != 2 {
		t.Errorf("%d bytes stayed, and %d of 2 blocks were fetched again", bytes, got)
	}
}

func TestDisabledCache(t *testing.T) {
	w, c := newWorld(), NewCache(0)
	id := put(w.held, "block")
	c.Clear()
	if got := w.fetched(t, c, id, id); got != 2 || c.Sweep(t.Context()) != nil || c.Stats() != (CacheStats{}) {
		t.Errorf("%d fetches, %+v", got, c.Stats())
	}
}

func TestScansKeepPopularBlocks(t *testing.T) {
	w, c := newWorld(), NewCache(3<<20)
	popular, scan := w.putMany(200, 1000), w.putMany(10_000, 1000)
	w.fetched(t, c, popular...)
	for range 3 {
		w.fetched(t, c, scan...)
	}
	if got := w.fetched(t, c, popular...); got != 0 {
		t.Errorf("a large file evicted %d blocks", got)
	}
	for range 10 {
		w.fetched(t, c, popular...)
	}
	for _, id := range scan {
		w.fetched(t, c, id)
	}
	if got := w.fetched(t, c, popular...); got > len(popular)/10 { // otter counts uses approximately
		t.Errorf("many small requests evicted %d blocks", got)
	}
}

func TestCacheCountsItsMemory(t *testing.T) {
	live := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	const memory = 6 << 20
	for _, size := range []int{8, 1025, 33 << 10, 256<<10 + 14} {
		before, c := live(), NewCache(memory)
		for i := range 2 * memory / (size + entryOverhead) {
			buffer := fmt.Appendf(make([]byte, 0, 2*size), "%d", i)
			CacheOf(c.Begin(t.Context())).addBlock(blocks.NewBlock(buffer[:size]))
		}
		if grown, s := live()-before, c.Stats(); grown > int64(s.Capacity)*21/20 || s.Bytes < s.Capacity*9/10 {
			t.Errorf("blocks of %d bytes take %d: %+v", size, grown, s)
		}
	}
}
