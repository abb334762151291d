package node

import (
	"context"
	"errors"
	"fmt"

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
	// A namespace pays for the size, which only a full traversal gets right if a changed directory and a
	// skipped one have a file in common.
	if pin.Namespace != "" && pin.Namespace != api.DefaultNamespace && pin.Cid.Type() == cid.DagProtobuf {
		return n.Fetch(ctx, pin, holders, progress, more)
	}
	once := permitOnce(more)
	err := n.fetchPin(ctx, pin, &was, holders, progress, once)
	if errors.Is(err, dag.ErrBase) {
		n.logger.Info("cannot reuse the previous pin of an update; checking all blocks", "cid", pin.Cid, "from", pin.PinUpdate, "why", err)
		return n.fetchPin(ctx, pin, nil, holders, progress, once)
	}
	return err
}

// basePin is the earlier pin from which an updated pin was derived. Subtrees shared with it are skipped.
type basePin struct {
	dag          *dag.Base
	size         api.Amount
	corruptFound uint64 // total of corrupt blocks that the node had found when the fetch began
}

// useBase makes the fetch skip subtrees shared with the earlier pin whose root is from, provided
// that it is pinned recursively and no local block is corrupt. Until release is called, its blocks
// are protected from GC even if it is unpinned, because the new pin's links to them may not have
// arrived yet.
func (f *fetch) useBase(ctx context.Context, from cid.Cid, was api.Amount) (release func(), err error) {
	unprotect, err := f.node.fetchRoots.protect(ctx, from, 0)
	if err != nil {
		return nil, err
	}
	release = func() { unprotect(false) }
	_, corruptFound, corrupt := f.open.corrupt.Counts()
	pinned, err := f.node.Pinned(ctx, from)
	if err == nil && pinned {
		pinned, err = f.open.hasRecord(ctx, from, api.ModeRecursive)
	}
	if err != nil {
		release()
		return nil, err
	}
	if f.open.store.Disks().Loss().Open() {
		return release, nil
	}
	if pinned && corrupt == 0 {
		read := func(c cid.Cid) (blocks.Block, error) { return f.open.read(ctx, c) }
		f.base = &basePin{size: was, corruptFound: corruptFound, dag: dag.NewBase(from, read)}
		f.walk.SetBase(f.base.dag)
	}
	return release, nil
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
	for n := uint64(0); ; n++ {
		if n > maxRemovedBlocks+4*blocks {
			return fmt.Errorf("%w: the update drops more than %d blocks", dag.ErrBase, n)
		}
		if n%256 == 255 {
			if err := f.checkpoint(ctx); err != nil {
				return err
			}
		}
		c, more := dropped.Next()
		if !more {
			break
		}
		if local, err := f.open.visitPinned(ctx, dropped, c); err != nil {
			return err
		} else if !local {
			return fmt.Errorf("%w: block %s is missing", dag.ErrBase, c)
		}
	}
	if _, corruptFound, _ := f.open.corrupt.Counts(); corruptFound != o.corruptFound {
		return fmt.Errorf("%w: a corrupt block was found during the fetch", dag.ErrBase)
	}
	if err := dropped.Err(); err != nil {
		return err
	}
	droppedBlocks, droppedBytes := dropped.Progress()
	f.progress(blocks+o.size.Blocks-min(droppedBlocks, o.size.Blocks), bytes+o.size.Bytes-min(droppedBytes, o.size.Bytes))
	return nil
}
