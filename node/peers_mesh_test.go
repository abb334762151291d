package node

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// Nodes that cannot be dialled reach a member with a lower ID, and through it each other.
func TestNodesThatCannotBeDialledConnect(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	nodes := make([]*Node, 3)
	for i := range nodes {
		n, err := New(testConfig(t), testLogger())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(runNode(t, n))
		nodes[i] = n
	}
	slices.SortFunc(nodes, func(a, b *Node) int { return slices.Compare([]byte(a.ID()), []byte(b.ID())) })
	for _, n := range nodes {
		n.Peer([]peer.AddrInfo{info(nodes[0]), {ID: nodes[1].ID()}, {ID: nodes[2].ID()}})
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	waitConnected(t, ctx, nodes[1], nodes[0].ID())
	waitConnected(t, ctx, nodes[1], nodes[2].ID())
}
