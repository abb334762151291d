package restore

import (
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore/wire"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

const (
	// minResumed is the size in bytes of the smallest pin whose blocks are looked for in the cluster.
	minResumed = 4 << 20
	// A request resumes if the cluster has minFound of sampleSize of its first blocks. Unrelated pins may share one.
	sampleSize = 64
	minFound   = 2
	// maxRefusals is how often the references of a group may be refused before all its blocks are sent. A GC may
	// have removed a block, or a load balancer have chosen a peer of an earlier release.
	maxRefusals = 3
)

// probe finds out whether an earlier request, of any run, has left blocks of the group in the cluster.
func (a *attempt) probe(ctx context.Context) error {
	if !slices.ContainsFunc(a.group.items, func(it *item) bool { return it.extent.Bytes >= minResumed }) {
		return nil
	}
	var sample []archive.ListedBlock
	for first, err := range a.snapshot.List(ctx, rootsOf(a.group.items), ops.MaxRestoreBlocks) {
		if err != nil {
			return err
		}
		for part := range slices.Chunk(first, (len(first)+sampleSize-1)/sampleSize) {
			sample = append(sample, part[0])
		}
		break
	}
	found, err := a.stored(ctx, sample)
	if a.resumes = len(found) >= minFound; !a.resumes {
		return err
	}
	for _, block := range sample { // other pins may have any of the blocks, but a request leaves the first ones
		if !found[api.NewCid(block.Cid)] {
			break
		}
		a.header.Stored = append(a.header.Stored, api.NewCid(block.Cid))
	}
	return nil
}

// stored returns those of the blocks that the cluster has. A peer of an earlier release finds none.
func (r *run) stored(ctx context.Context, blocks []archive.ListedBlock) (map[api.Cid]bool, error) {
	cids := make([]api.Cid, len(blocks))
	for i, block := range blocks {
		cids[i] = api.NewCid(block.Cid)
	}
	cids, err := r.cluster.RestoreBlocks(ctx, cids)
	if err != nil && isTransient(api.CodeOf(err)) {
		return nil, err
	}
	found := make(map[api.Cid]bool, len(cids))
	for _, c := range cids {
		found[c] = true
	}
	return found, nil
}

// writeMissing reads and writes the blocks that the cluster lacks, and refers to the others.
func (a *attempt) writeMissing(ctx context.Context) error {
	for list, err := range a.snapshot.List(ctx, rootsOf(a.group.items), ops.MaxRestoreBlocks) {
		if err != nil {
			if ctx.Err() == nil {
				a.stop(err)
			}
			return err
		}
		found, err := a.stored(ctx, list)
		if err != nil {
			return err
		}
		var missing []archive.Root
		for _, block := range list {
			if !found[api.NewCid(block.Cid)] || block.Size > wire.MaxBlockBytes {
				missing = append(missing, archive.Root{Cid: block.Cid})
				continue
			}
			a.stall.Reset(stallTime)
			if err := a.out.Reference(block.Cid, block.Size); err != nil {
				return err
			}
			a.referred += uint64(block.Size)
			a.update(func() { a.done += uint64(block.Size) })
		}
		if err := a.writeBlocks(ctx, missing); err != nil {
			return err
		}
	}
	return nil
}
