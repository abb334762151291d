package peerread

import (
	"context"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// MembersOnly returns a block service that never uses bitswap and never writes to local. It gets missing
// blocks from the source given to WithoutStoring, and finds none in other contexts. failed is told why a
// read ended at a block, which boxo would lose, and returns the error to pass on.
func MembersOnly(local blockstore.Blockstore, failed func(context.Context, cid.Cid, error) error) blockservice.BlockService {
	return blockservice.New(store{Blockstore: local}, membersOnly{failed})
}

// membersOnly is an exchange.Interface.
type membersOnly struct {
	failed func(context.Context, cid.Cid, error) error
}

func (e membersOnly) GetBlock(ctx context.Context, id cid.Cid) (blocks.Block, error) {
	r, ok := ctx.Value(readKey{}).(*read)
	if !ok {
		return nil, e.fetch(ctx, []cid.Cid{id}, nil)
	}
	return r.getBlock(ctx, id, e.fetch)
}

func (e membersOnly) GetBlocks(ctx context.Context, ids []cid.Cid) (<-chan blocks.Block, error) {
	return stream(ctx, ids, e.fetch), nil
}

func (e membersOnly) fetch(ctx context.Context, ids []cid.Cid, deliver func(blocks.Block)) error {
	r, ok := ctx.Value(readKey{}).(*read)
	if !ok {
		return e.failed(ctx, ids[0], ipld.ErrNotFound{Cid: ids[0]})
	}
	if missing, err := r.ask(ctx, ids, func(b blocks.Block) { deliver(transientBlock{b}) }); err != nil {
		return e.failed(ctx, missing[0], err)
	}
	return nil
}

func (membersOnly) NotifyNewBlocks(context.Context, ...blocks.Block) error { return nil }
func (membersOnly) Close() error                                           { return nil }
