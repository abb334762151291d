package node

import (
	"context"
	"iter"

	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/ipfs/kubo/core"
	kubonode "github.com/ipfs/kubo/core/node"
	"github.com/ipfs/kubo/repo"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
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
		if announce.Allowed(p.Cid.Cid) && !p.IsShard() && (p.Mode.MaxDepth() > 0 || what != ProvideAll) {
			roots = append(roots, p.Cid.Hash())
		}
	}
	if len(roots) == 0 {
		return nil
	}
	return o.provider.StartProviding(false, roots...)
}

// noteRoots records the roots of new pins, in case their announcement does not reach the network.
func (p *peerManager) noteRoots(pins []api.Pin) {
	for i := range pins {
		if c := pins[i].Cid.Cid; p.config.Public && announce.Allowed(c) && !pins[i].IsShard() {
			p.unannounced.Add(c.Hash())
		}
	}
}

// announceMissed announces the roots that were pinned during an outage, once it has ended.
func (p *peerManager) announceMissed(ctx context.Context, o *openNode, isMember func(peer.ID) bool) {
	if roots := p.unannounced.Update(p.reach.Online(ctx, o.core, isMember)); len(roots) > 0 {
		if err := o.provider.ProvideOnce(roots...); err != nil {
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

// announceAllowed withdraws the CIDs that the cluster has denied, and announces those that it has allowed again.
func (p *peerManager) announceAllowed(ctx context.Context, o *openNode) {
	if !p.config.Public {
		return
	}
	if err := p.takedowns.Update(ctx, o.provider, o.core.Blockstore); err != nil && ctx.Err() == nil {
		p.logger.Warn("cannot apply the deny rules to the announcements", "err", err)
	}
}

// filterWrites keeps Kubo from announcing a denied block as it is written, which it does with ProvideAll.
func filterWrites(r repo.Repo, provider kubonode.DHTProvider) kubonode.DHTProvider {
	if own, _ := r.(extendedRepo); own.denied != nil && own.provide == ProvideAll {
		return announce.Filter{DHTProvider: provider, Denied: own.denied}
	}
	return provider
}

// filterProvider returns the provider for the node's own announcements. It restores the one that filterWrites
// replaced, because Kubo's commands inspect its type. Call it before building the node's APIs.
func filterProvider(kubo *core.IpfsNode, denied *denylist.Lists) announce.Filter {
	if filter, replaced := kubo.Provider.(announce.Filter); replaced {
		kubo.Provider = filter.DHTProvider
	}
	return announce.Filter{DHTProvider: kubo.Provider, Denied: denied}
}

func init() {
	announce.RegisterReprovider(func(r repo.Repo) *announce.Cycle {
		own, _ := r.(extendedRepo)
		return own.cycle
	})
}

// reprovideCycle returns what the node announces in each ProvideInterval.
func (n *Node) reprovideCycle(store *blockrepo.Store) *announce.Cycle {
	cycle := &announce.Cycle{Denied: n.config.Denied, Logger: n.logger, WithKubo: n.config.Provide == ProvideAll}
	if !cycle.WithKubo {
		cycle.Sources = []announce.Source{announce.Roots(store), depthLimitedRoots(store), announce.StoredInner(store)}
	}
	if n.config.Provide == ProvidePinned {
		cycle.Sources = append(cycle.Sources, announce.BelowRoots(store, n.scratch))
	}
	if n.entities != nil {
		cycle.Sources = append(cycle.Sources, n.entities.OfPins(store, store.Pins))
	}
	return cycle
}

// depthLimitedRoots lists the roots of depth-limited pins, for which Kubo has no pin.
func depthLimitedRoots(store ds.Datastore) announce.Source {
	return func(ctx context.Context) iter.Seq2[cid.Cid, error] {
		return func(yield func(cid.Cid, error) bool) {
			err := eachRecord(ctx, store, query.Query{Prefix: unbackedPrefix.String()}, func(c cid.Cid, record []byte) bool {
				return modeOf(record).MaxDepth() <= 0 || yield(c, nil)
			})
			if err != nil {
				yield(cid.Undef, err)
			}
		}
	}
}

// announceOverflow runs an announce.Overflow, if the node needs one, until ctx ends.
func (p *peerManager) announceOverflow(ctx context.Context, o *openNode) {
	if overflow := p.newOverflow(o); overflow != nil {
		overflow.Run(ctx)
	}
}

func (p *peerManager) newOverflow(o *openNode) *announce.Overflow {
	return announce.NewOverflow(o.core, p.config.ProvideInterval, p.inCluster, p.visibility.NoteProgress, p.logger)
}

// inCluster reports whether id is the node of another member.
func (p *peerManager) inCluster(id peer.ID) bool {
	_, member := p.memberSet()[id]
	return member
}
