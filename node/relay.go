package node

import (
	"context"
	"sync/atomic"

	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/repo"

	"github.com/holdfast-ipfs/holdfast/internal/optional"
	"github.com/holdfast-ipfs/holdfast/node/internal/relay"
)

// RelaySource supplies blocks that a node serves over bitswap without storing them.
type RelaySource interface {
	// Size reports whether a block is relayed. It must not use the network.
	Size(c cid.Cid) (size int, found bool)
	// Block returns a block that it has verified against c.
	Block(ctx context.Context, c cid.Cid) (blocks.Block, error)
}

// relayBlocks decorates the store that Kubo gives to bitswap, and otherwise only to the field that hideRelay restores.
func relayBlocks(r repo.Repo, local blockstore.GCBlockstore) blockstore.GCBlockstore {
	if own, _ := r.(extendedRepo); own.relay != nil {
		return relay.Blockstore{GCBlockstore: local, Relay: own.relay}
	}
	return local
}

// hideRelay must be called before the node's APIs are built.
func hideRelay(kubo *core.IpfsNode) {
	if view, replaced := kubo.Blockstore.(relay.Blockstore); replaced {
		kubo.Blockstore = view.GCBlockstore
	}
}

func (n *Node) runRelay(ctx context.Context, o *openNode) {
	if n.relay != nil && o.remind != nil {
		n.relay.Run(ctx, func(due []blocks.Block) { _ = o.remind(ctx, due...) }) // it never fails
	}
}

// detachableRelay calls the Relay of target, until that is nil.
type detachableRelay struct{ target *atomic.Pointer[Config] }

var _ optional.StripeIndex = detachableRelay{}

func (d detachableRelay) Size(c cid.Cid) (int, bool) {
	if config := d.target.Load(); config != nil {
		return config.Relay.Size(c)
	}
	return 0, false
}

func (d detachableRelay) Block(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if config := d.target.Load(); config != nil {
		return config.Relay.Block(ctx, c)
	}
	return nil, errClosing
}

func (d detachableRelay) InStripes(ctx context.Context, wanted []cid.Cid) bool {
	config := d.target.Load()
	return config != nil && mayBeInStripes(ctx, config.Relay, wanted)
}
