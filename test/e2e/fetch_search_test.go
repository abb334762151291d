//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Each of ten peers has a block of its own. One holder finds them all, although three peers are no neighbours of it.
func TestLargeClusterFindsRootsThroughTheLeader(t *testing.T) {
	t.Parallel()
	c, random := newLargeCluster(t, "", 10), rand.NewChaCha8([32]byte{})
	holder, _ := c.followers()
	roots := []api.Cid{rawCid(t, 1, 1)} // nobody has this one
	for _, p := range c.peers {
		roots = append(roots, p.putRandomBlocks(1, random)...)
	}
	for _, root := range roots {
		options := api.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1, UserAllocations: []peer.ID{holder.id}}
		if _, err := holder.rest.Pin(t.Context(), root, options); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, time.Minute, "the holder has every stored block", func(ctx context.Context) error {
		for _, root := range roots[1:] {
			if info, err := holder.status(ctx, root); err != nil || info.Status != api.StatusPinned {
				return fmt.Errorf("%s is %s: %v", root, info.Status, err)
			}
		}
		return nil
	})
	holder.waitMetric(`holdfast_rpc_client_requests_total{code="ok",method="Fetches.Search"}`, 1)
}
