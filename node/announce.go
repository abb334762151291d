package node

import (
	"context"
	"errors"

	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/libp2p/go-libp2p/core/peer"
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

// noteRoots records the roots of new pins, in case their announcement does not reach the network.
func (p *peerManager) noteRoots(pins []api.Pin) {
	for i := range pins {
		if c := pins[i].Cid.Cid; p.config.Public && announce.Allowed(c) {
			p.unannounced.Add(c.Hash())
		}
	}
}

// announceMissed announces the roots that were pinned during an outage, once it has ended.
func (p *peerManager) announceMissed(ctx context.Context, o *openNode, isMember func(peer.ID) bool) {
	if roots := p.unannounced.Update(p.reach.Online(ctx, o.core, isMember)); len(roots) > 0 {
		if err := o.core.Provider.ProvideOnce(roots...); err != nil {
			p.logger.Warn("cannot announce the pins that were made while offline", "count", len(roots), "err", err)
		}
	}
}

// loadUnannounced reads the roots that the last process could not announce. save stores those of this one.
func (p *peerManager) loadUnannounced(ctx context.Context, o *openNode) (save func()) {
	ctx, store := context.WithoutCancel(ctx), o.core.Repo.Datastore()
	warn := func(err error) {
		if err != nil {
			p.logger.Warn("pins that were made while offline are announced only within ipfs.provide_interval", "err", err)
		}
	}
	warn(p.unannounced.Load(ctx, store))
	return func() { warn(p.unannounced.Save(ctx, store)) }
}

func init() { announce.RegisterReprovider(unknownToKubo) }

// unknownToKubo lists the CIDs to announce for which Kubo has no pin.
func unknownToKubo(ctx context.Context, store ds.Datastore) ([]cid.Cid, error) {
	roots, rootsErr := depthLimitedRoots(ctx, store)
	inner, innerErr := announce.StoredInner(ctx, store)
	return append(roots, inner...), errors.Join(rootsErr, innerErr)
}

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
