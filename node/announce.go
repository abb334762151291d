package node

import (
	"context"

	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
)

// Announcing returns Kubo's progress in announcing CIDs to the public network, or nil if it is unknown.
func (n *Node) Announcing(ctx context.Context) *contract.Announcing {
	if o := n.ops.current(); o != nil {
		return announce.Status(ctx, o.core.Provider)
	}
	return nil
}

// announce announces the roots of new pins to the public network. Kubo would miss them: it has no
// depth-limited pins, and new pins bypass its pinner. With ProvideAll, only depth-limited pins need
// this, because Kubo announces each block as it is written.
func (o *openNode) announce(pins []api.Pin, what Provide) error {
	var roots []multihash.Multihash
	for _, p := range pins {
		if announce.Allowed(p.Cid.Cid) && (p.Mode.MaxDepth() > 0 || what != ProvideAll) {
			roots = append(roots, p.Cid.Hash())
		}
	}
	if len(roots) == 0 {
		return nil
	}
	return o.core.Provider.StartProviding(false, roots...)
}

func init() { announce.RegisterReprovider(depthLimitedRoots) }

// depthLimitedRoots returns the roots of depth-limited pins, for which Kubo has no pin.
func depthLimitedRoots(ctx context.Context, store ds.Datastore) (roots []cid.Cid, err error) {
	err = eachRecord(ctx, store, query.Query{Prefix: unbackedPrefix.String()}, func(c cid.Cid, record []byte) bool {
		if modeOf(record).MaxDepth() > 0 {
			roots = append(roots, c)
		}
		return true
	})
	return roots, err
}
