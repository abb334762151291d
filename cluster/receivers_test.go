package cluster

import (
	"context"
	"maps"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The leader notes the receiving peer of pins, claims and bulk lines before holders can see them.
func TestReceiversAreNoted(t *testing.T) {
	tenants(t, 3, nil, func(t *testing.T, w *tenantWorld) {
		got, want := map[api.Cid]peer.ID{}, map[api.Cid]peer.ID{}
		w.restart(func(deps *Deps) {
			deps.Received = func(c api.Cid, via peer.ID) {
				if got[c] = via; w.get(c).Revision != 0 {
					t.Errorf("%s was noted after its commit", c)
				}
			}
		})
		for i, ctx := range []context.Context{t.Context(), w.as("a")} {
			for _, req := range []api.PinRequest{{Cid: testCid(i)}, {Cid: testCid(10 + i), Allocations: []peer.ID{testPeer(1), testPeer(2)}}} {
				if _, err := w.cluster.Pin(ctx, req); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := w.cluster.BulkChunk(ctx, []api.BulkLine{bulkPin(20+i, 20+i, api.PinOptions{}), {Cid: testCid(i), Unpin: true}}); err != nil {
				t.Fatal(err)
			}
			want[testCid(i)], want[testCid(20+i)] = testPeer(0), testPeer(0)
		}
		want[testCid(30)] = testPeer(2)
		if _, err := w.cluster.AsLeader().Pin(t.Context(), api.PinRequest{Cid: testCid(30), By: api.Caller{Via: testPeer(2)}}); err != nil {
			t.Fatal(err)
		}
		if !maps.Equal(got, want) {
			t.Errorf("noted %v, want %v", got, want)
		}
	})
}
