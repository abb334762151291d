package node

import (
	"context"
	"errors"
	"fmt"
	"math"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// FetchUpdate is Fetch for a recursive pin derived from pin.PinUpdate, which the caller knows to be
// complete on this node with the size was. Subtrees that the two pins share are skipped. progress
// reports only the visited blocks at first, and the pin's total at the end.
func (n *Node) FetchUpdate(ctx context.Context, pin api.Pin, was api.Amount, holders []peer.AddrInfo,
	progress func(blocks, bytes uint64), more func(context.Context) error) error {
	once := permitOnce(more)
	err := n.fetchPin(ctx, pin, &was, holders, progress, once)
	if errors.Is(err, dag.ErrBase) {
		n.logger.Info("cannot reuse the previous pin of an update; checking all blocks", "cid", pin.Cid, "from", pin.PinUpdate, "why", err)
		return n.fetchPin(ctx, pin, nil, holders, progress, once)
	}
	return err
}

// updateFrom prepares the fetch of an update; see openBase. A size limit needs the full traversal. So does a namespace,
// which pays for the size: the sum is wrong if a changed directory and a skipped one have a file in common. That
// traversal hashes no leaf, and a second one hashes what the base does not cover.
func (f *fetch) updateFrom(ctx context.Context, pin api.Pin, was api.Amount) (release func(), err error) {
	base, release, err := f.node.openBase(ctx, f.open, pin.PinUpdate.Cid, was)
	charged := pin.Namespace != "" && pin.Namespace != api.DefaultNamespace && pin.Cid.Type() == cid.DagProtobuf
	switch {
	case base == nil:
	case f.sizeLimit == 0 && !charged:
		f.base = base
		f.walk.SetBase(base.dag)
	case !replacesCopies(pin):
		visit := f.visitStored
		f.visitStored, f.hashRest = f.open.visitPinned, func(ctx context.Context) error { return base.visitRest(ctx, f, visit) }
	}
	return release, err
}

// basePin is the earlier pin from which an updated pin was derived. Subtrees shared with it are skipped.
type basePin struct {
	dag          *dag.Base
	size         api.Amount
	corruptFound uint64 // total of corrupt blocks that the node had found when the fetch began
}

// openBase returns the earlier pin whose root is from, or nil unless it is pinned recursively and no
// local block is corrupt. Until release is called, its blocks are protected from GC even if it is
// unpinned, because the new pin's links to them may not have arrived yet.
func (n *Node) openBase(ctx context.Context, o *openNode, from cid.Cid, was api.Amount) (_ *basePin, release func(), err error) {
	unprotect, err := n.fetchRoots.protect(ctx, from, 0)
	if err != nil {
		return nil, nil, err
	}
	release = func() { unprotect(false) }
	_, corruptFound, corrupt := o.corrupt.Counts()
	pinned, err := n.Pinned(ctx, from)
	if err == nil && pinned {
		pinned, err = o.hasRecord(ctx, from, api.ModeRecursive)
	}
	if err != nil {
		release()
		return nil, nil, err
	}
	if !pinned || corrupt > 0 || o.store.Disks().Loss().Open() {
		return nil, release, nil
	}
	read := func(c cid.Cid) (blocks.Block, error) { return o.read(ctx, c) }
	return &basePin{size: was, corruptFound: corruptFound, dag: dag.NewBase(from, read)}, release, nil
}

// visitRest visits the blocks of a fetched pin that it does not share with the base. It returns dag.ErrBase if one
// is corrupt.
func (o *basePin) visitRest(ctx context.Context, f *fetch, visit visitFunc) error {
	w, err := dag.NewWalk(f.root, -1)
	if err != nil {
		return err
	}
	w.Decoders, w.Pending, w.Scratch = f.walk.Decoders, f.walk.Pending, f.walk.Scratch
	defer w.Close()
	w.SetBase(o.dag)
	return f.visitAll(ctx, w, math.MaxUint64, visit)
}

// visitAll completes a further traversal of local blocks. It returns dag.ErrBase if one is missing, or if there are
// more than limit.
func (f *fetch) visitAll(ctx context.Context, w *dag.Walk, limit uint64, visit visitFunc) error {
	for n := uint64(0); n <= limit; n++ {
		if n%256 == 255 {
			if err := f.checkpoint(ctx); err != nil {
				return err
			}
		}
		c, more := w.Next()
		if !more {
			return w.Err()
		}
		if local, err := visit(ctx, w, c); err != nil {
			return err
		} else if !local {
			return fmt.Errorf("%w: block %s is missing", dag.ErrBase, c)
		}
	}
	return fmt.Errorf("%w: the update drops more than %d blocks", dag.ErrBase, limit)
}

// maxRemovedBlocks, plus four per new block, limits how many blocks dropped by an update are
// visited to compute the new size. It is about a second of work; beyond it a full traversal is
// likely to be cheaper.
const maxRemovedBlocks = 1 << 16

// reportTotal reports the size of an updated pin: the base pin's size, plus the new blocks, minus
// the dropped ones. It returns dag.ErrBase if a full traversal is needed.
func (o *basePin) reportTotal(ctx context.Context, f *fetch) error {
	dropped, err := o.dag.Removed()
	if err != nil || dropped == nil { // dropped is nil if the pins share nothing; the progress is then already the total
		return err
	}
	dropped.Scratch = f.walk.Scratch
	defer dropped.Close()
	blocks, bytes := f.walk.Progress()
	if err := f.visitAll(ctx, dropped, maxRemovedBlocks+4*blocks, f.open.visitPinned); err != nil {
		return err
	}
	if _, corruptFound, _ := f.open.corrupt.Counts(); corruptFound != o.corruptFound {
		return fmt.Errorf("%w: a corrupt block was found during the fetch", dag.ErrBase)
	}
	droppedBlocks, droppedBytes := dropped.Progress()
	f.progress(blocks+o.size.Blocks-min(droppedBlocks, o.size.Blocks), bytes+o.size.Bytes-min(droppedBytes, o.size.Bytes))
	return nil
}
