package node

import (
	"context"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Connect tries once to connect to each of the given nodes that this one admits, so that Block can
// read from them.
func (n *Node) Connect(ctx context.Context, nodes []peer.AddrInfo) {
	o, ctx, done, err := n.ops.begin(ctx, "connect to other nodes")
	if err != nil {
		return
	}
	defer done()
	var dials sync.WaitGroup
	for _, info := range nodes {
		dials.Go(func() { n.peers.redial(ctx, o, info) })
	}
	dials.Wait()
}
