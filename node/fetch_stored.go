package node

import (
	"context"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// visitFor returns how the fetch of a pin checks the blocks that are already stored. It hashes them, because no scrub
// reads an unpinned block, and the source may discard the content once the pin is reported (INV-COPIES). The exceptions
// are a DAG that is already pinned here, and the blocks that have just been verified for this pin.
func (f *fetch) visitFor(ctx context.Context, pin api.Pin) visitFunc {
	o := f.open
	if replacesCopies(pin) {
		return o.visitVerified
	}
	if pin.Cid.Type() != cid.Raw { // the lookup would slow bulk writes by 5%, to save one read
		if pinned, err := o.hasRecord(ctx, pin.Cid.Cid, pin.Mode); err == nil && pinned {
			return o.visitPinned
		}
	}
	visit := f.node.visitAddedAt(o, time.Now().Add(pin.LastRequested().Sub(f.node.now())))
	return func(ctx context.Context, w *dag.Walk, c cid.Cid) (bool, error) {
		if f.copied.Has(c) {
			return o.visitPinned(ctx, w, c)
		}
		return visit(ctx, w, c)
	}
}

// visitAddedAt returns visitVerified, except for the leaves that were written or verified by an add that was
// running at a given time. An add that has ended before a pin was made says nothing about that pin's blocks.
func (n *Node) visitAddedAt(o *openNode, at time.Time) visitFunc {
	return func(ctx context.Context, w *dag.Walk, c cid.Cid) (bool, error) {
		if n.leases.HeldAt(dag.Key(c), at) {
			return o.visitPinned(ctx, w, c)
		}
		return o.visitVerified(ctx, w, c)
	}
}

// replacesCopies reports whether a pin is being moved or converted to whole copies. Other copies are removed once its
// fetch ends, so that makes no exception.
func replacesCopies(pin api.Pin) bool {
	return pin.Sharding != nil && pin.Sharding.State == api.ShardsJoining ||
		pin.ReplicationFactorMax > 0 && len(pin.Allocations) > pin.ReplicationFactorMax
}
