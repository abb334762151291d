package node

import (
	"context"
	"testing"
	"testing/synctest"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// sender is a fetcher that delivers the blocks in its channel.
type sender chan blocks.Block

func (s sender) GetBlocks(context.Context, []cid.Cid) (<-chan blocks.Block, error) { return s, nil }

// Received blocks count as buffered until they are written or the session ends.
func TestArrivalsCountAsBuffered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := fetchBuffer{budget: 1 << 20}
		buffered, received := c.open(), make(sender, 5)
		for i := range 5 {
			received <- rawBlock(t, make([]byte, 1000+i))
		}
		ctx, cancel := context.WithCancel(t.Context())
		requests := newRequestGroup(received, make(chan blocks.Block, 2), nil, buffered)
		if err := requests.request(ctx, nil); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got := c.held.Load(); got != 3003 { // two are queued, and one is blocked on the channel
			t.Errorf("%d bytes are held, want 3003", got)
		}
		cancel()
		requests.running.Wait()
		if buffered.close(); c.held.Load() != 0 {
			t.Errorf("%d bytes are held at the end", c.held.Load())
		}
	})
}

// However a fetch ends, none of its bytes stay counted as buffered.
func TestNothingBufferedAfterFetches(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	c.PinMost = 6 << 20
	a, b := start(t, testConfig(t)), start(t, c)
	joinCluster(a, b)
	for _, end := range []struct {
		name  string
		size  int
		after uint64 // cancel after this many bytes
		fails bool
	}{{"done", 4 << 20, 0, false}, {"too large", 16 << 20, 0, true}, {"called off", 5 << 20, 1 << 20, true}} {
		data := random(t, end.size)
		pin := dataPin(add(t, a, data, "pin=false"))
		if end.after > 0 { // make sure that it cannot complete
			if err := a.ops.open.store.Delete(ctx, blockrepo.Key(rawBlock(t, data[:256<<10]).Cid())); err != nil {
				t.Fatal(err)
			}
		}
		fetching, cancel := context.WithCancel(ctx)
		err := b.Fetch(fetching, pin, []peer.AddrInfo{info(a)}, func(_, bytes uint64) {
			if end.after > 0 && bytes >= end.after {
				cancel()
			}
		}, nil)
		cancel()
		if (err != nil) != end.fails {
			t.Errorf("%s: %v", end.name, err)
		}
		if buffered := b.Stats().FetchHeld; buffered != 0 {
			t.Errorf("%s: %d bytes are held still", end.name, buffered)
		}
	}
}

// Sessions that write nothing hold a bounded amount, however much their sources send.
func TestArrivalsStayWithinTheBudget(t *testing.T) {
	buffer, block := fetchBuffer{budget: 8 << 20}, rawBlock(t, make([]byte, 1<<20))
	for range 20 {
		received := make(sender, 50)
		for range cap(received) {
			received <- block
		}
		close(received)
		requests := newRequestGroup(received, make(chan blocks.Block, fetchWindow), nil, buffer.open())
		if err := requests.request(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		if requests.running.Wait(); len(requests.overflow) == 0 || buffer.held.Load() > 17<<20 {
			t.Fatalf("%d bytes are held", buffer.held.Load())
		}
	}
	if !buffer.open().admit(100) {
		t.Error("a small pin has to wait")
	}
}

// A fetch requests the blocks again that it had no room for.
func TestFetchWithoutRoom(t *testing.T) {
	a, b := start(t, testConfig(t)), start(t, testConfig(t))
	b.fetchBuffer.budget = 0 // room for one block
	joinCluster(a, b)
	ctx, pin := testContext(t), dataPin(add(t, a, random(t, 2<<20), "pin=false"))
	if err := b.Fetch(ctx, pin, []peer.AddrInfo{info(a)}, nil, nil); err != nil {
		t.Fatal(err)
	}
	if missing, err := b.Check(ctx, pin, 0, nil); err != nil || missing.Defined() {
		t.Errorf("block %s is missing: %v", missing, err)
	}
}
