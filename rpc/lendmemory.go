package rpc

import (
	"context"
	"iter"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

const (
	// unreadBlock is the memory that a block takes until its size is known.
	unreadBlock = 2 << 20
	// lendWait is how long a reply waits for the memory for its next block.
	lendWait = 30 * time.Second
)

// chargedBlocks reads each block only once lease has the memory for it. The caller returns lentMemory of
// the blocks that it has sent.
func chargedBlocks(ctx context.Context, lease *share.Lease, blocks iter.Seq2[api.Block, error]) iter.Seq2[api.Block, error] {
	return func(yield func(api.Block, error) bool) {
		reserve := func() bool {
			err := lease.Await(ctx, unreadBlock, lendWait)
			if err != nil {
				yield(api.Block{}, api.Errorf(api.CodeUnavailable, "the peer is sending too many blocks at once; try again later"))
			}
			return err == nil
		}
		if !reserve() {
			return
		}
		for b, err := range blocks {
			if lease.Shrink(unreadBlock - lentMemory(b)); !yield(b, err) || !reserve() {
				return
			}
		}
		lease.Shrink(unreadBlock)
	}
}

func lentMemory(blocks ...api.Block) (bytes int64) {
	for _, b := range blocks {
		bytes += int64(min(len(b.Data), unreadBlock))
	}
	return bytes
}
