package remote

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// searchTimeout is how long the node searches for a streamed block before the request is repeated.
const searchTimeout = time.Minute

// Stream is like that of the embedded node, but Kubo stores the blocks that it gets from outside the
// cluster, unpinned, until its next GC.
func (n *Node) Stream(ctx context.Context, _ api.Pin, holders []peer.AddrInfo) contract.Reading {
	return peerread.LocalFirst(func(ctx context.Context, c cid.Cid) (blocks.Block, error) {
		b, err := n.loadBlock(ctx, c)
		if api.CodeOf(err) == api.CodeNotFound || api.CodeOf(err) == api.CodeUnavailable && !errors.Is(err, api.ErrNodeAway) && ctx.Err() == nil {
			return nil, nil // the members may have a block of which the node cannot tell
		}
		return b, err
	}, peerread.Waiting(n.config.Elsewhere, sync.OnceValue(func() exchange.Fetcher {
		go n.keepOrigins(ctx, holders)
		return searcher{n, make(chan struct{}, maxConcurrent)}
	})))
}

func (n *Node) keepOrigins(ctx context.Context, holders []peer.AddrInfo) {
	ctx, done, err := n.begin(ctx, "dial origins")
	if err != nil {
		return // the reads report it
	}
	defer done()
	_, origins := n.peering.split(holders)
	var dials sync.WaitGroup
	defer dials.Wait()
	for more := true; more; more = backoff.Sleep(ctx, originLease/4) {
		n.peering.askOrigins(ctx, origins, &dials)
	}
}

// searcher is an exchange.Fetcher that makes the node search the network.
type searcher struct {
	node  *Node
	slots chan struct{}
}

func (s searcher) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	for {
		select {
		case s.slots <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		data, err := s.node.readBlock(ctx, c, nil, searchTimeout)
		if <-s.slots; err == nil {
			return blocks.NewBlockWithCid(data, c)
		}
		if !backoff.Sleep(ctx, time.Second) {
			return nil, err
		}
	}
}

func (s searcher) GetBlocks(ctx context.Context, wanted []cid.Cid) (<-chan blocks.Block, error) {
	out := make(chan blocks.Block, len(wanted))
	go func() {
		defer close(out)
		var searches sync.WaitGroup
		for _, c := range wanted {
			searches.Go(func() {
				if b, err := s.GetBlock(ctx, c); err == nil {
					out <- b
				}
			})
		}
		searches.Wait()
	}()
	return out, nil
}
