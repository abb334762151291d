package node

import (
	"cmp"
	"context"
	"errors"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
)

var _ reuse.Keeper = (*Node)(nil)

// KeepBlocks reports which blocks are local and match their CIDs. A Lease protects them from GC as
// if PutBlocks had written them (INV-KEPT).
func (n *Node) KeepBlocks(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	o, ctx, done, err := n.ops.begin(ctx, "keep blocks")
	if err != nil {
		return nil, err
	}
	defer done()
	// A call of an earlier release counts for all leases of its peer, which must not get the absent blocks too.
	present := make([]bool, len(cids))
	var keys []string
	for i, c := range cids {
		size, err := o.blockSize(ctx, c)
		if present[i] = err == nil && size >= 0; present[i] {
			keys = append(keys, dag.Key(c))
		}
	}
	n.leases.Add(ctx, keys...)
	if err := o.awaitRemovals(ctx); err != nil {
		return nil, withCause(ctx, err)
	}
	kept := make([]bool, len(cids))
	for i, c := range cids {
		if err := ctx.Err(); err != nil {
			return nil, withCause(ctx, err)
		}
		if !present[i] {
			continue
		}
		if b, err := o.read(ctx, c); err == nil { // after any error, the add writes the block
			kept[i] = true
			o.leaves.add([]blocks.Block{b})
		}
	}
	return kept, nil
}

// awaitRemovals waits for a running batch of GC, which does not know what was protected since it began.
func (o *openNode) awaitRemovals(ctx context.Context) error {
	release, err := o.gcLock.BeginWrite(ctx)
	if err == nil {
		release()
	}
	return err
}

// KeepDAG lists the blocks of a DAG that are not local. A Lease protects the others from GC (INV-KEPT). It
// is for the packages of this module.
func (n *Node) KeepDAG(ctx context.Context, survey reuse.Survey, progress func(bytes uint64) error) (reuse.Finding, error) {
	o, ctx, done, err := n.ops.begin(ctx, "survey "+survey.Root.String())
	if err != nil {
		return reuse.Finding{}, err
	}
	defer done()
	visit := n.visitAddedAt(o, time.Now())
	if survey.Verify {
		visit = o.visitVerified
	}
	var whole reuse.Finding
	if survey.Covered.Defined() { // one walk counts everything, and a second hashes the rest
		if whole, err = n.survey(ctx, o, survey, o.visitPinned, progress); err != nil || !whole.Complete() {
			return whole, withCause(ctx, err)
		}
		report := progress
		survey.Base, progress = survey.Covered, func(uint64) error { return report(whole.Bytes) }
	}
	found, err := n.survey(ctx, o, survey, visit, progress)
	if errors.Is(err, dag.ErrBase) {
		survey.Base = api.Cid{}
		found, err = n.survey(ctx, o, survey, visit, progress)
	}
	found.Bytes = max(found.Bytes, whole.Bytes)
	return found, withCause(ctx, err)
}

func (n *Node) survey(ctx context.Context, o *openNode, survey reuse.Survey, visit visitFunc, progress func(uint64) error) (reuse.Finding, error) {
	w, err := dag.NewWalk(survey.Root.Cid, -1)
	if err != nil {
		return reuse.Finding{}, err
	}
	w.Decoders, w.Pending = n.decoders, n.pendingLinks.Lease(survey.Namespace)
	defer w.Pending.Close()
	w.Scratch = n.scratch.For(survey.Namespace)
	defer w.Close()
	n.leases.AddRoot(ctx, survey.Root.Cid)
	if err := o.awaitRemovals(ctx); err != nil {
		return reuse.Finding{}, err
	}
	var base *basePin
	if survey.Base.Defined() {
		var release func()
		if base, release, err = n.openBase(ctx, o, survey.Base.Cid, api.Amount{}); err != nil {
			return reuse.Finding{}, err
		}
		defer release()
	}
	if base != nil {
		w.SetBase(base.dag)
	}
	found, err := reuse.Walk(ctx, w, visit, progress)
	if _, corruptFound, _ := o.corrupt.Counts(); err == nil && base != nil && corruptFound != base.corruptFound {
		return reuse.Finding{}, dag.ErrBase
	}
	return found, cmp.Or(err, w.Err())
}
