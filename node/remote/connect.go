package remote

import (
	"context"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Connect tries once to connect the node to each of the given nodes, so that Block can read from them.
func (n *Node) Connect(ctx context.Context, nodes []peer.AddrInfo) {
	ctx, done, err := n.begin(ctx, "connect to other nodes")
	if err != nil {
		return
	}
	defer done()
	var dials sync.WaitGroup
	n.peering.askOrigins(ctx, nodes, &dials)
	dials.Wait()
}
