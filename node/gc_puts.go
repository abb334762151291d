package node

import (
	"context"

	"github.com/ipfs/boxo/blockstore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// putKey holds the *Node in the context of an RPC command that stores the blocks of its body.
type putKey struct{}

// leasedPuts lets a Lease protect the blocks of such commands, so that GC need not wait for their clients.
type leasedPuts struct{ blockstore.Blockstore }

// protectPut adds c to the leases if ctx belongs to a put. It then waits for a running batch of
// removals, which may have chosen c already. Later batches skip it.
func protectPut(ctx context.Context, c cid.Cid) error {
	n, isPut := ctx.Value(putKey{}).(*Node)
	if !isPut {
		return nil
	}
	n.leases.Add(ctx, dag.Key(c))
	release, err := n.gcLock.BeginWrite(ctx)
	if err == nil {
		release()
	}
	return err
}

// Has protects the block too, because Kubo may not write a block that it has.
func (s leasedPuts) Has(ctx context.Context, c cid.Cid) (bool, error) {
	if err := protectPut(ctx, c); err != nil {
		return false, err
	}
	return s.Blockstore.Has(ctx, c)
}

func (s leasedPuts) Put(ctx context.Context, b blocks.Block) error {
	if err := protectPut(ctx, b.Cid()); err != nil {
		return err
	}
	return s.Blockstore.Put(ctx, b)
}

func (s leasedPuts) PutMany(ctx context.Context, batch []blocks.Block) error {
	for _, b := range batch {
		if err := protectPut(ctx, b.Cid()); err != nil {
			return err
		}
	}
	return s.Blockstore.PutMany(ctx, batch)
}
