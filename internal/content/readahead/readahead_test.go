package readahead

import (
	"context"
	"encoding/binary"
	"iter"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

const leafSize = 256 << 10

// holder has one block with its leaves. Each request takes one round trip.
type holder struct {
	root      blocks.Block
	leaves    []cid.Cid
	sizes     map[cid.Cid]int // a leaf that is not here is missing
	zeros     []byte
	roundTrip time.Duration
	perLeaf   time.Duration // how long a leaf occupies the link

	mu        sync.Mutex
	sent      int // leaves
	busyUntil time.Time
}

func newHolder(t *testing.T, leaves int, roundTrip time.Duration) *holder {
	h, root := &holder{sizes: map[cid.Cid]int{}, zeros: make([]byte, 2<<20), roundTrip: roundTrip}, &merkledag.ProtoNode{}
	for i := range leaves {
		id := merkledag.NewRawNode(binary.AppendUvarint(nil, uint64(i))).Cid()
		h.leaves, h.sizes[id] = append(h.leaves, id), leafSize
		if err := root.AddRawLink("", &ipld.Link{Cid: id}); err != nil {
			t.Fatal(err)
		}
	}
	h.root, _ = blocks.NewBlockWithCid(root.RawData(), root.Cid())
	return h
}

func (h *holder) read(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		select {
		case <-time.After(h.roundTrip):
		case <-ctx.Done():
			yield(nil, ctx.Err())
			return
		}
		for _, id := range wanted {
			if id == h.root.Cid() {
				yield(h.root, nil)
				return
			}
			if h.sizes[id] == 0 {
				yield(nil, api.ErrNotFound)
				return
			}
			h.mu.Lock()
			wait := max(0, time.Until(h.busyUntil)) + h.perLeaf
			h.sent, h.busyUntil = h.sent+1, time.Now().Add(wait)
			h.mu.Unlock()
			time.Sleep(wait)
			if !yield(blocks.NewBlockWithCid(h.zeros[:h.sizes[id]], id)) {
				return
			}
		}
	}
}

// take reads the root and the first leaves, one at a time.
func (h *holder) take(t *testing.T, read contract.Reading, leaves int) {
	t.Helper()
	for _, id := range append([]cid.Cid{h.root.Cid()}, h.leaves[:leaves]...) {
		if err := one(t.Context(), read, id); err != nil {
			t.Fatal(err)
		}
	}
}

func one(ctx context.Context, read contract.Reading, id cid.Cid) error {
	for b, err := range read(ctx, []cid.Cid{id}) {
		if err != nil || b.Cid() == id {
			return err
		}
	}
	return api.Errorf(api.CodeInternal, "block %s was not yielded", id)
}

func TestLongReadSavesRoundTrips(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, began := newHolder(t, 1000, 40*time.Millisecond), time.Now()
		h.take(t, new(Budget).Wrap(t.Context(), h.read), 1000)
		if trips := time.Since(began) / h.roundTrip; trips > 100 || h.sent != 1000 {
			t.Errorf("%d round trips, %d leaves sent", trips, h.sent)
		}
	})
}

func TestHowFarAhead(t *testing.T) {
	for _, test := range []struct {
		name               string
		roundTrip, perLeaf time.Duration
		taken, most        int
	}{
		{"short range nearby", time.Millisecond, time.Millisecond, 30, 0},
		{"short range", 40 * time.Millisecond, time.Millisecond, readerBatch, 0},
		{"longer range", 40 * time.Millisecond, time.Millisecond, 15, 2 * 15},
		{"slow link", 40 * time.Millisecond, 2 * time.Second, 100, 1},
		{"fast link", 40 * time.Millisecond, time.Millisecond, 100, windowBytes / leafSize},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newHolder(t, 1000, test.roundTrip)
			h.perLeaf = test.perLeaf
			h.take(t, new(Budget).Wrap(t.Context(), h.read), test.taken)
			time.Sleep(time.Minute)
			synctest.Wait()
			if ahead := h.sent - test.taken; ahead > test.most {
				t.Errorf("%s: %d leaves ahead", test.name, ahead)
			}
		})
	}
}

// Stalled reads stay within the budget, even if their blocks are larger than expected, and return it.
func TestBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, budget := newHolder(t, 200, time.Millisecond), new(Budget)
		for _, id := range h.leaves[100:] {
			h.sizes[id] = len(h.zeros)
		}
		ctx, cancel := context.WithCancel(t.Context())
		for i := range 20 {
			h.take(t, budget.Wrap(ctx, h.read), 100)
			time.Sleep(time.Minute)
			if used := budget.used.Load(); used == 0 || used > min(budgetBytes, int64(i+1)*readBytes) {
				t.Errorf("%d reads hold %d bytes", i+1, used)
			}
		}
		cancel()
		if synctest.Wait(); budget.used.Load() != 0 {
			t.Errorf("%d bytes were not returned", budget.used.Load())
		}
	})
}

// A missing block fails only the request for it, and a cancelled request gets no block from memory.
func TestFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolder(t, 200, time.Millisecond)
		delete(h.sizes, h.leaves[100])
		read := new(Budget).Wrap(t.Context(), h.read)
		h.take(t, read, 99)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if err := one(ended, read, h.leaves[99]); err == nil {
			t.Error("a cancelled request got its block")
		}
		for i, id := range h.leaves[99:] {
			if err := one(t.Context(), read, id); (api.CodeOf(err) == api.CodeNotFound) != (i == 1) || (err == nil) == (i == 1) {
				t.Errorf("leaf %d: %v", 99+i, err)
			}
		}
	})
}
