package fake

import (
	"context"
	"iter"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Stream behaves like that of the embedded node.
func (n *Node) Stream(_ context.Context, pin api.Pin, holders []peer.AddrInfo) contract.Reading {
	get := n.sourceOf(pin, holders)
	return func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(yield func(blocks.Block, error) bool) {
			ctx, done, err := n.begin(ctx, "fetch", pin.Cid.Cid)
			if err != nil {
				yield(nil, err)
				return
			}
			defer done()
			for i, c := range wanted {
				if slices.Contains(wanted[:i], c) {
					continue
				}
				if b, err := n.streamBlock(ctx, c, get); !yield(b, err) || err != nil {
					return
				}
			}
		}
	}
}

func (n *Node) streamBlock(ctx context.Context, c cid.Cid, get source) (blocks.Block, error) {
	for ctx.Err() == nil {
		if b, local, err := n.local(c); local || err != nil {
			return b, err
		}
		if data, err := get(ctx, c, 0); err == nil {
			return blocks.NewBlockWithCid(data, c)
		}
	}
	return nil, api.Errorf(api.CodeUnavailable, "no connected peer sent block %s: %w", c, context.Cause(ctx))
}
