package reuse

import (
	"context"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

const (
	// The size of a write, as in an add.
	rewriteBytes  = 1 << 20
	rewriteBlocks = 2048
	// sampleSize is how many blocks of a batch must be absent for all to count as absent. Each lookup in an
	// external node is a request, so new content would otherwise be added more slowly.
	sampleSize = 8
)

// rewriter is the Keeper for a node that protects only what is written to it, such as an external
// Kubo. It reads each block and writes it back.
type rewriter struct{ node Node }

func (r rewriter) KeepBlocks(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	kept := make([]bool, len(cids))
	if has, err := r.node.Has(ctx, Sample(cids, sampleSize)); err != nil || !slices.Contains(has, true) {
		return kept, err
	}
	batch := rewrite{node: r.node}
	for i, c := range cids {
		block, err := batch.add(ctx, c)
		if err != nil {
			return nil, err
		}
		kept[i] = block != nil
	}
	return kept, batch.flush(ctx)
}

func (r rewriter) KeepDAG(ctx context.Context, survey Survey, progress func(uint64) error) (Finding, error) {
	w, err := dag.NewWalk(survey.Root.Cid, -1)
	if err != nil {
		return Finding{}, err
	}
	batch := rewrite{node: r.node}
	found, err := Walk(ctx, w, func(ctx context.Context, w *dag.Walk, c cid.Cid) (bool, error) {
		block, err := batch.add(ctx, c)
		if err != nil || block == nil {
			return false, err
		}
		return true, w.Visit(block)
	}, progress)
	if err != nil {
		return Finding{}, err
	}
	return found, batch.flush(ctx)
}

// Sample returns up to n evenly spaced CIDs, starting with the first.
func Sample(cids []cid.Cid, n int) []cid.Cid {
	sample := make([]cid.Cid, min(n, len(cids)))
	for i := range sample {
		sample[i] = cids[i*len(cids)/len(sample)]
	}
	return sample
}

// rewrite holds blocks that were read and are not written back yet.
type rewrite struct {
	node   Node
	blocks []blocks.Block
	bytes  int
}

// add reads a block. It returns nil if that is missing or corrupt.
func (r *rewrite) add(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if block, ok := dag.Identity(c); ok {
		return block, nil
	}
	data, err := r.node.LocalBlock(ctx, c)
	if api.CodeOf(err) == api.CodeNotFound {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	block, err := blocks.NewBlockWithCid(data, c)
	if err != nil {
		return nil, err
	}
	return block, r.put(ctx, block)
}

// put adds a block, and writes the batch if it is full.
func (r *rewrite) put(ctx context.Context, block blocks.Block) error {
	if r.blocks, r.bytes = append(r.blocks, block), r.bytes+len(block.RawData()); r.bytes < rewriteBytes && len(r.blocks) < rewriteBlocks {
		return nil
	}
	return r.flush(ctx)
}

func (r *rewrite) flush(ctx context.Context) error {
	batch := r.blocks
	r.blocks, r.bytes = nil, 0
	return r.node.PutBlocks(ctx, batch)
}
