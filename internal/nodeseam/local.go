package nodeseam

import (
	"context"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/mfstrees"
)

// Local is what an embedded node offers to the rest of its peer beyond its exported methods.
type Local struct {
	// LastGC returns the number of GC runs that have ended, and the outcome of the last.
	LastGC func() (runs uint64, _ api.GCOutcome)
	// KeepOnArrival is a gc.Watch. It may be called only from Config.Wanted.
	KeepOnArrival func(ctx context.Context, block cid.Cid, pin api.Pin) error
	// Kept says that GC keeps blocks which can become garbage without an unpin, so that a full disk is collected again.
	Kept func()
	// Public returns the fields Public and Notices of an api.PeerReport. It does not block.
	Public func() (*api.PublicPeer, []api.Condition)
	// Littered says that the node has new garbage although nothing was unpinned.
	Littered func()
	Trees    mfstrees.List
	// Search looks for blocks in this node and asks every member, on behalf of another peer.
	Search func(context.Context, ops.BlockSearch) (ops.BlockFinding, error)
	// SetNetwork replaces Config.Bootstrap and Config.DelegatedRouters with valid lists, before or during Run.
	// A node that is not public ignores it.
	SetNetwork func(bootstrap, routers []string)
}
