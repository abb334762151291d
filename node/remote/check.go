package remote

import (
	"context"
	"errors"
	"strings"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
)

// totals is the progress of a walk, as dag/stat reports it.
type totals struct{ NumBlocks, Size uint64 }

// pacer reports the progress of a walk to the pace function of Check.
type pacer struct {
	pace          func(ctx context.Context, blocks int, bytes uint64) error
	from          uint64 // number of initial blocks that are not reported
	now, reported totals
}

// advance records progress, and reports it every checkStep blocks.
func (p *pacer) advance(ctx context.Context, now totals) error {
	if p.now = now; now.NumBlocks <= p.from {
		p.reported = now
	}
	if now.NumBlocks < p.reported.NumBlocks+checkStep {
		return nil
	}
	return p.flush(ctx)
}

// flush reports the progress that is not reported yet.
func (p *pacer) flush(ctx context.Context) error {
	if p.now.NumBlocks <= p.reported.NumBlocks {
		return nil
	}
	blocks, size := p.now.NumBlocks-p.reported.NumBlocks, p.now.Size-min(p.now.Size, p.reported.Size)
	p.reported = p.now
	return p.pace(ctx, int(blocks), size)
}

// checkDAG returns the first block below root that the node does not have, or the undefined CID.
// The node walks the DAG with dag/stat, and only the final record has UniqueBlocks. If the stream
// ends with neither that record nor an error, the peer walks the DAG itself to find the cause.
func (l *looking) checkDAG(ctx context.Context, root cid.Cid, progress *pacer) (missing cid.Cid, err error) {
	type record struct {
		UniqueBlocks uint64
		DagStats     []totals
	}
	complete := false
	err = stream(ctx, &l.client, "dag/stat", []string{root.String()}, options{"offline": true, "progress": true}, func(out record) error {
		if complete = out.UniqueBlocks > 0; len(out.DagStats) == 0 {
			return nil
		}
		return progress.advance(ctx, out.DagStats[0])
	})
	if lost, is := missingBlock(err); is && ctx.Err() == nil {
		return lost, nil
	}
	if err == nil && !complete {
		progress.from = max(progress.from, progress.reported.NumBlocks)
		missing, err = l.walkBlocks(ctx, root, progress)
	}
	if err != nil || missing.Defined() {
		return missing, err
	}
	return cid.Undef, progress.flush(ctx)
}

// walkBlocks is checkDAG with one request per block. Errors of such requests need no trailer.
func (l *looking) walkBlocks(ctx context.Context, root cid.Cid, progress *pacer) (missing cid.Cid, err error) {
	walk, err := dag.NewWalk(root, api.ModeRecursive.MaxDepth())
	if err != nil {
		return cid.Undef, err
	}
	for c, more := walk.Next(); more; c, more = walk.Next() {
		found, err := l.visit(ctx, walk, c)
		if err != nil {
			return cid.Undef, err
		}
		if !found {
			return c, nil
		}
		count, size := walk.Progress()
		if err := progress.advance(ctx, totals{count, size}); err != nil {
			return cid.Undef, err
		}
	}
	return cid.Undef, nil
}

// visit passes a block of the node to a walk. It reads only blocks that can have links.
func (l *looking) visit(ctx context.Context, walk *dag.Walk, c cid.Cid) (found bool, err error) {
	if !walk.NeedsContent(c) {
		size, err := l.size(ctx, c)
		if err != nil || size < 0 {
			return false, err
		}
		walk.Leaf(c, size)
		return true, nil
	}
	data, err := l.LocalBlock(ctx, c)
	if api.CodeOf(err) == api.CodeNotFound && !errors.Is(err, errBlockTimeout) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	block, err := blocks.NewBlockWithCid(data, c)
	if err != nil {
		return false, err
	}
	return true, walk.Visit(block)
}

// missingBlock extracts the CID from Kubo's error for a missing block.
func missingBlock(err error) (cid.Cid, bool) {
	if api.CodeOf(err) != api.CodeNotFound {
		return cid.Undef, false
	}
	_, rest, found := strings.Cut(err.Error(), "ipld: could not find ")
	if !found {
		return cid.Undef, false
	}
	rest, _, _ = strings.Cut(rest, " ")
	c, err := cid.Decode(rest)
	return c, err == nil
}
