package node

import (
	"context"
	"iter"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// maxDescents limits concurrent calls of Node.Below, each a DAG traversal, to bound their memory.
const maxDescents = 3

// Check calls pace after checkBatchBlocks blocks or checkBatchBytes bytes, whichever comes first.
const (
	checkBatchBlocks = 64
	checkBatchBytes  = 1 << 20
)

// lookaheadBlocks is how many intact blocks in a row end Check's search for further missing ones. One
// disk fault can destroy all blocks of a pack.
const lookaheadBlocks = 256

// lookaheadTimeout bounds Check's search for further missing blocks. The search delays the report
// of the first one, and a failing disk can take seconds per read.
const lookaheadTimeout = time.Second

// Check reads and verifies every block of a pin in the local store, without using the network. It
// returns the first missing or corrupt block, or cid.Undef if the pin is complete. If the cluster
// has pinned it on this node, that block and any missing ones shortly after it are recorded for repair.
//
// from resumes an earlier check: of the first from blocks in traversal order, only those with links
// are read. pace, if not nil, is called regularly with the number of blocks and bytes verified
// since its last call. It may block, and its error ends the check.
func (n *Node) Check(ctx context.Context, pin api.Pin, from uint64,
	pace func(ctx context.Context, blocks int, bytes uint64) error) (missing cid.Cid, err error) {
	w, err := dag.NewWalk(pin.Cid.Cid, pin.Mode.MaxDepth())
	if err != nil {
		return cid.Undef, err
	}
	w.Scratch = n.scratch.For(pin.Namespace)
	defer w.Close()
	o, ctx, done, err := n.ops.begin(ctx, "check "+pin.Cid.String())
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	pacer, verify := checkPacer{pace: pace, from: from}, o.verifierFor(ctx)
	for {
		c, more := w.Next()
		if err := pacer.step(ctx, w, !more); err != nil {
			return cid.Undef, withCause(ctx, err)
		}
		if !more {
			return cid.Undef, w.Err()
		}
		visit := verify
		if blocks, _ := w.Progress(); blocks < from {
			visit = o.visitPinned
		}
		local, err := o.visitDespiteStall(ctx, visit, w, c)
		if err != nil {
			return cid.Undef, err
		}
		if !local {
			return c, o.recordMissingFrom(ctx, pin, w, c)
		}
	}
}

// recordMissingFrom records c and the missing blocks that follow it closely in the traversal, so
// that one fetch repairs them all.
func (o *openNode) recordMissingFrom(ctx context.Context, pin api.Pin, w *dag.Walk, c cid.Cid) error {
	if err := o.recordMissing(ctx, pin, c); err != nil || o.store.Disks().InMissingPack(blockrepo.Key(c)) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, lookaheadTimeout)
	defer cancel()
	for left := lookaheadBlocks; left > 0; {
		c, more := w.Next()
		if !more || ctx.Err() != nil {
			break
		}
		local, err := o.visitVerified(ctx, w, c)
		if left--; err == nil && !local {
			left, err = lookaheadBlocks, o.recordMissing(ctx, pin, c)
		}
		if err != nil {
			break // Check finds the remaining missing blocks when it runs again after the repair
		}
	}
	return nil
}

// recordMissing records c as missing if the cluster has pinned pin on this node. Other pins may
// need the block too.
func (o *openNode) recordMissing(ctx context.Context, pin api.Pin, c cid.Cid) error {
	kept, err := o.hasRecord(ctx, pin.Cid.Cid, pin.Mode)
	if err == nil && kept {
		err = o.corrupt.RecordMissing(ctx, blockrepo.Key(c))
	}
	if err != nil {
		return withCause(ctx, err)
	}
	return nil
}

// checkPacer reports the progress of Check to its pace callback in batches.
type checkPacer struct {
	pace          func(ctx context.Context, blocks int, bytes uint64) error
	from          uint64 // number of leading blocks that are not reported
	blocks, bytes uint64 // totals at the last report
	calls         int    // calls of step since the last report
}

// step is called before each block and once at the end. It calls pace when a batch is full or last is set.
func (s *checkPacer) step(ctx context.Context, w *dag.Walk, last bool) error {
	blocks, bytes := w.Progress()
	if blocks <= s.from {
		s.blocks, s.bytes = blocks, bytes
	}
	if s.calls++; ctx.Err() != nil || !last && s.calls < checkBatchBlocks && bytes-s.bytes < checkBatchBytes {
		return ctx.Err()
	}
	read, size := blocks-s.blocks, bytes-s.bytes
	s.blocks, s.bytes, s.calls = blocks, bytes, 0
	if s.pace == nil {
		return nil
	}
	return s.pace(ctx, int(read), size)
}

// Complete reports whether all blocks of a pin are local and intact. It is Check without rate limiting.
func (n *Node) Complete(ctx context.Context, pin api.Pin) (complete bool, missing cid.Cid, err error) {
	missing, err = n.Check(ctx, pin, 0, nil)
	return err == nil && !missing.Defined(), missing, err
}

// Has reports for each CID whether its block is in the local store. It does not read the blocks.
func (n *Node) Has(ctx context.Context, cids []cid.Cid) ([]bool, error) {
	o, ctx, done, err := n.ops.begin(ctx, "look up blocks")
	if err != nil {
		return nil, err
	}
	defer done()
	has := make([]bool, len(cids))
	for i, c := range cids {
		size, err := o.blockSize(ctx, c)
		if err != nil {
			return nil, withCause(ctx, err)
		}
		has[i] = size >= 0
	}
	return has, nil
}

// Below calls visit for each link found in the local blocks of the given pins, until visit returns
// false. The linked block need not be local, and may be visited more than once.
func (n *Node) Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error {
	o, ctx, done, err := n.ops.begin(ctx, "list blocks below pins")
	if err != nil {
		return err
	}
	defer done()
	select {
	case n.descents <- struct{}{}:
		defer func() { <-n.descents }()
	case <-ctx.Done():
		return withCause(ctx, ctx.Err())
	}
	descent := dag.Descent{Read: o.readIfLocal, Size: o.blockSize}
	for pin, err := range roots {
		if err != nil {
			return err
		}
		more, err := descent.Below(ctx, pin.Cid.Cid, pin.Mode.MaxDepth(), func(c cid.Cid) bool { return visit(pin.Cid.Cid, c) })
		if err != nil || !more {
			return withCause(ctx, err)
		}
	}
	return nil
}
