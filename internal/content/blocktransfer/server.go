package blocktransfer

import (
	"context"
	"iter"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/trail"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Store is this peer's block store.
type Store interface {
	LocalBlock(context.Context, cid.Cid) ([]byte, error)
	LentBlocks(context.Context, []api.Cid) iter.Seq2[api.Block, error]
	PutBlocks(context.Context, []blocks.Block) error
}

// Server reads and writes blocks on behalf of other peers.
type Server struct{ Store Store }

// Blocks reads from the local store only. Only a request for a single block or a path is verified here:
// receivers verify all blocks and request a corrupt one again on its own, which lets this peer
// detect the corruption.
func (s Server) Blocks(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error] {
	if len(wanted) == 1 {
		return contract.EachBlock(ctx, wanted, s.Store.LocalBlock)
	}
	if path := trail.Answer(ctx, wanted, s.Store.LocalBlock); path != nil {
		return path
	}
	return s.Store.LentBlocks(ctx, wanted)
}

// PutBlocks verifies blocks from another peer against their CIDs and stores them.
func (s Server) PutBlocks(ctx context.Context, batch []api.Block) error {
	for _, in := range batch {
		sum, err := in.Cid.Prefix().Sum(in.Data)
		if err != nil {
			return api.Errorf(api.CodeInvalid, "hash block %s to verify it: %w", in.Cid, err)
		}
		if !sum.Equals(in.Cid.Cid) {
			return api.Errorf(api.CodeInvalid, "block %s is corrupt: its content has CID %s", in.Cid, sum)
		}
	}
	return s.PutUnverified(ctx, batch)
}

// PutUnverified stores blocks without checking them against their CIDs. Use it only for blocks that
// this peer has just hashed itself.
func (s Server) PutUnverified(ctx context.Context, batch []api.Block) error {
	out := make([]blocks.Block, 0, len(batch))
	for _, in := range batch {
		block, err := blocks.NewBlockWithCid(in.Data, in.Cid.Cid)
		if err != nil {
			return err
		}
		out = append(out, block)
	}
	return s.Store.PutBlocks(ctx, out)
}
