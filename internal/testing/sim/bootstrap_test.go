package sim

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
)

// The founder of a cluster is a member as soon as it is ready, also with a slow disk. An add through the
// proxy depends on that, because it prefers the receiving peer.
func TestFounderIsAMemberWhenReady(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, Options{Peers: 1, Seed: envNumber(t, "SIM_SEED", 1)})
		defer w.end()
		p := w.addFounder()
		p.slow.Store(int64(200 * time.Millisecond))
		w.Start(p)
		w.must(w.Use(p, requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
			_, err := via.Pin(ctx, api.PinRequest{Cid: Cid(1), Options: api.PinOptions{UserAllocations: []peer.ID{p.ID}}})
			return err
		}))
	})
}
