package remote

import (
	"context"
	"strings"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Check returns the first block of a pin that the node does not have, or cid.Undef. Kubo walks the
// DAG itself. A cluster verifies its own pins and reports only whether one is complete; if it is
// not, Check returns the root.
func (n *Node) Check(ctx context.Context, pin api.Pin, from uint64,
	pace func(ctx context.Context, blocks int, bytes uint64) error) (missing cid.Cid, err error) {
	c := pin.Cid.Cid
	if pin.Mode.MaxDepth() > 0 {
		return cid.Undef, unsupported(contract.KeepLevels)
	}
	if _, err := dag.NewWalk(c, pin.Mode.MaxDepth()); err != nil {
		return cid.Undef, err
	}
	ctx, done, err := n.begin(ctx, "check "+c.String())
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	if pace == nil {
		pace = func(context.Context, int, uint64) error { return nil }
	}
	if n.transport.cluster.Load() {
		complete, err := n.completeInCluster(ctx, c)
		if err == nil && !complete {
			return c, nil
		}
		return cid.Undef, withCause(ctx, err)
	}
	if pin.Mode == api.ModeDirect || dag.IsEmpty(c) { // check the one block directly; dag/stat fails to encode its summary for 0 bytes
		size, err := n.size(ctx, c)
		if err == nil && size < 0 {
			return c, nil
		}
		if err == nil && from == 0 {
			err = pace(ctx, 1, uint64(size))
		}
		return cid.Undef, withCause(ctx, err)
	}
	missing, err = n.checkDAG(ctx, c, &pacer{pace: pace, from: from})
	return missing, withCause(ctx, err)
}

// completeInCluster reports whether an external node that is itself a cluster has both the pin and
// its blocks. A cluster keeps a pin whose blocks are lost.
func (n *Node) completeInCluster(ctx context.Context, c cid.Cid) (bool, error) {
	root := c
	names, err := n.pinNames(ctx, []cid.Cid{c})
	if err == nil && names[c] != clusterPinName {
		root, err = n.pinnedWrapper(ctx, c)
	}
	if err != nil || !root.Defined() {
		return false, err
	}
	broken, err := n.pinAudit.isBroken(ctx, root)
	return err == nil && !broken, err
}

// Complete reports whether the node has all blocks of a pin. It is Check without rate limiting.
func (n *Node) Complete(ctx context.Context, pin api.Pin) (complete bool, missing cid.Cid, err error) {
	missing, err = n.Check(ctx, pin, 0, nil)
	return err == nil && !missing.Defined(), missing, err
}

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
func (n *Node) checkDAG(ctx context.Context, root cid.Cid, progress *pacer) (missing cid.Cid, err error) {
	type record struct {
		UniqueBlocks uint64
		DagStats     []totals
	}
	complete := false
	err = stream(ctx, &n.client, "dag/stat", []string{root.String()}, options{"offline": true, "progress": true}, func(out record) error {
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
		missing, err = n.walkBlocks(ctx, root, progress)
	}
	if err != nil || missing.Defined() {
		return missing, err
	}
	return cid.Undef, progress.flush(ctx)
}

// walkBlocks is checkDAG with one request per block. It is slower, but its errors do not depend on
// HTTP trailers, which a reverse proxy may drop.
func (n *Node) walkBlocks(ctx context.Context, root cid.Cid, progress *pacer) (missing cid.Cid, err error) {
	walk, err := dag.NewWalk(root, api.ModeRecursive.MaxDepth())
	if err != nil {
		return cid.Undef, err
	}
	for c, more := walk.Next(); more; c, more = walk.Next() {
		found, err := n.visit(ctx, walk, c)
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

// visit visits c in walk and reports whether the node has that block. It downloads only blocks that
// can have links.
func (n *Node) visit(ctx context.Context, walk *dag.Walk, c cid.Cid) (found bool, err error) {
	if !walk.NeedsContent(c) {
		size, err := n.size(ctx, c)
		if err != nil || size < 0 {
			return false, err
		}
		walk.Leaf(c, size)
		return true, nil
	}
	block, err := n.loadBlock(ctx, c)
	if api.CodeOf(err) == api.CodeNotFound {
		return false, nil
	}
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
