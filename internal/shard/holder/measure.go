package holder

import (
	"context"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// Measure returns the size of a pin whose blocks may be on any member. It stores none of them.
func (n *Node) Measure(ctx context.Context, pin api.Pin) (size api.Amount, _ error) {
	walk, err := dag.NewWalk(pin.Cid.Cid, pin.Mode.MaxDepth())
	if err != nil {
		return size, err
	}
	walk.Scratch = n.Scratch.For(pin.Namespace)
	defer walk.Close()
	session := n.NewSession()
	for c, more := walk.Next(); more; c, more = walk.Next() {
		block, err := n.read(ctx, session, c)
		if err == nil {
			err = walk.Visit(block)
		}
		if err != nil {
			return size, err
		}
	}
	size.Blocks, size.Bytes = walk.Progress()
	return size, walk.Err()
}

func (n *Node) read(ctx context.Context, session Session, c cid.Cid) (blocks.Block, error) {
	data, err := n.Store.LocalBlock(ctx, c)
	if err == nil {
		return blocks.NewBlockWithCid(data, c)
	}
	for block, err := range session(ctx, []cid.Cid{c}) {
		return block, err
	}
	return nil, err
}
