package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// connectGrace is how long Connect waits for the other nodes once one is connected.
	connectGrace = 500 * time.Millisecond
	connectPoll  = 10 * time.Millisecond
)

// Connect tries once to connect to each of the given nodes that this one admits, so that Block can
// read from them. It returns shortly after the first success, and the other dials go on.
func (n *Node) Connect(ctx context.Context, nodes []peer.AddrInfo) {
	o, background, done, err := n.ops.begin(context.WithoutCancel(ctx), "connect to other nodes")
	if err != nil {
		return
	}
	waiting, stop := context.WithTimeout(ctx, dialTimeout)
	defer stop()
	nodes = slices.Clone(nodes)
	go func() {
		defer done()
		defer stop()
		var dials sync.WaitGroup
		clearBackoff(o, nodes...)
		for _, info := range nodes {
			n.peers.startOriginDial(background, o, info, &dials)
		}
		dials.Wait()
		// Another caller may be dialling the same nodes.
		for slices.ContainsFunc(nodes, n.peers.isDialing) && backoff.Sleep(waiting, connectPoll) {
		}
	}()
	for !slices.ContainsFunc(idsOf(nodes), n.Reaches) && backoff.Sleep(waiting, connectPoll) {
	}
	backoff.Sleep(waiting, connectGrace)
}
