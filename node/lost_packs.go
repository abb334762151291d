package node

import (
	"context"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packloss"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// lossSource is the packloss.Source of an open node with packs.
type lossSource struct {
	*blockrepo.Disks
	node *Node
}

func (s lossSource) Sync(ctx context.Context) error { return s.node.Sync(ctx) }

func (s lossSource) Complete(ctx context.Context, root cid.Cid, mode api.PinMode, pace packloss.Pace) (bool, error) {
	w, err := dag.NewWalk(root, mode.MaxDepth())
	if err != nil {
		return false, err
	}
	w.Scratch = s.node.scratch.For(api.DefaultNamespace)
	defer w.Close()
	o, ctx, done, err := s.node.ops.begin(ctx, "search a pin for lost blocks")
	if err != nil {
		return false, err
	}
	defer done()
	for n := 1; ctx.Err() == nil; n++ {
		c, more := w.Next()
		if !more {
			return w.Err() == nil, w.Err()
		}
		if lacks, err := s.FileLacks(c); err != nil || lacks { // first, because the check of the files may end in between
			return false, err
		}
		if local, err := o.visitPinned(ctx, w, c); err != nil || !local {
			return false, err
		}
		if n%checkBatchBlocks == 0 && pace != nil {
			if err := pace(ctx, checkBatchBlocks); err != nil {
				return false, err
			}
		}
	}
	return false, withCause(ctx, ctx.Err())
}

// visitFunc is visitLocal, visitPinned or visitVerified.
type visitFunc = func(context.Context, *dag.Walk, cid.Cid) (local bool, _ error)

// visitDespiteStall calls visit, and again after waiting for a stalled disk that may have the block.
func (o *openNode) visitDespiteStall(ctx context.Context, visit visitFunc, w *dag.Walk, c cid.Cid) (bool, error) {
	local, err := visit(ctx, w, c)
	disks := o.store.Disks()
	if err != nil || local || !disks.InMissingPack(blockrepo.Key(c)) {
		return local, err
	}
	if err := disks.AwaitStalled(ctx); err != nil {
		return false, err
	}
	return visit(ctx, w, c)
}
