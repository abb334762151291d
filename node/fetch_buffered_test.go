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
		var c counters
		buffered, received := c.newBufferGauge(), make(sender, 5)
		for i := range 5 {
			received <- rawBlock(t, make([]byte, 1000+i))
		}
		ctx, cancel := context.WithCancel(t.Context())
		requests := newRequestGroup(received, make(chan blocks.Block, 2), nil, buffered)
		if err := requests.request(ctx, nil); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got := c.buffered.Load(); got != 3003 { // two are queued, and one is blocked on the channel
			t.Errorf("%d bytes are held, want 3003", got)
		}
		cancel()
		requests.running.Wait()
		if buffered.reset(); c.buffered.Load() != 0 {
			t.Errorf("%d bytes are held at the end", c.buffered.Load())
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
