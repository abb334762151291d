package cluster

import (
	"context"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/affinity"
)

// An affinity needs no rights, may name a removed peer, and yields to the cluster's spread.
func TestAffinityPlacesAddsAndPins(t *testing.T) {
	tenants(t, 6, func(c *Config) { c.SpreadBy = []string{"disk"} }, func(t *testing.T, w *tenantWorld) {
		w.tag("x", "x", "x", "y", "y", "y")
		options := api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2}
		near, want := []peer.ID{testPeer(9), testPeer(1), testPeer(2), testPeer(4)}, []peer.ID{testPeer(1), testPeer(4)}
		for i, ctx := range slices.Repeat([]context.Context{t.Context(), w.as("a")}, 5) {
			if got, err := w.cluster.Allocate(affinity.With(ctx, near), options); err != nil || !slices.Equal(got.Peers, want) {
				t.Errorf("an add goes to %v, want %v: %v", got.Peers, want, err)
			}
			for written := range 2 {
				got, err := w.cluster.Pin(ctx, api.PinRequest{Cid: testCid(2*i + written), Options: options, Allocations: want[:written], Affinity: near})
				if err != nil || !slices.Equal(got.Pin.Allocations, want) || len(got.Pin.UserAllocations)+len(got.Pin.SpreadBy) > 0 {
					t.Errorf("want it on %v: %+v, %v", want, got.Pin, err)
				}
			}
		}
	})
}
