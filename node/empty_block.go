package node

import (
	"context"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/go-cid"
)

// servesEmptyBlock makes bitswap send the empty block, which is every empty file with raw leaves.
// Its server takes a size of 0 for a missing block, so other nodes would wait for ever.
type servesEmptyBlock struct{ blockstore.Blockstore }

// GetSize returns at least 1. In Kubo only bitswap calls it, to schedule its messages.
func (s servesEmptyBlock) GetSize(ctx context.Context, c cid.Cid) (int, error) {
	size, err := s.Blockstore.GetSize(ctx, c)
	if err != nil {
		return size, err
	}
	return max(size, 1), nil
}
