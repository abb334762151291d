package decode

import (
	"context"
	"iter"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// recordedWorld notes the peers that are asked for blocks.
type recordedWorld struct {
	*world
	mu    sync.Mutex
	asked map[peer.ID]bool
}

func (w *recordedWorld) From(ctx context.Context, from peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.asked[from] = true
	return w.world.From(ctx, from, wanted)
}

func TestRebuildReadsTheNearestShards(t *testing.T) {
	w := &recordedWorld{world: newWorld(t, "2+2", 1, slices.Repeat([]int{64 << 10}, 8)), asked: map[peer.ID]bool{}}
	s, near := w.open(), []peer.ID{holderOf(2), holderOf(3)}
	delete(w.stores, holderOf(0))
	s.decoder.deps.Peers = func() Peers { return w }
	s.decoder.deps.Health.UseRoundTrips(func(id peer.ID) time.Duration {
		if slices.Contains(near, id) {
			return time.Millisecond
		}
		return 80 * time.Millisecond
	})
	w.must(s.Rebuild(t.Context(), 0, []int{0, 1, 2, 3}, Sink{Active: func() {}, Store: func([]blocks.Block, api.Amount) error { return nil }}))
	if asked := slices.Sorted(maps.Keys(w.asked)); !slices.Equal(asked, near) {
		t.Errorf("asked %q", asked)
	}
}
