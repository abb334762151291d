package routing

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/ipfs/boxo/routing/http/types"
	"github.com/ipfs/boxo/routing/http/types/iter"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	p2p "github.com/libp2p/go-libp2p/core/routing"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/cidform"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// Kubo stops searching at ten providers. A response for a CID that the cluster may not have stays
// below that, or it would hide the providers that the client's other routers know.
const (
	maxGateways   = 3
	maxCandidates = 5
)

// FindProviders returns gateways, followed by the nodes to ask over bitswap.
func (r *router) FindProviders(_ context.Context, c cid.Cid, _ int) (iter.ResultIter[types.Record], error) {
	if r.Denied.Block(c) != nil {
		return nil, p2p.ErrNotFound
	}
	nodes, err := r.nodesFor(c)
	if err != nil {
		return nil, err
	}
	var found []types.Record
	for _, gateway := range sample(slices.Clone(r.gateways), maxGateways) {
		found = append(found, r.peerRecord(gateway, protocolHTTP))
	}
	for _, node := range nodes {
		found = append(found, r.peerRecord(node, protocolBitswap))
	}
	return iter.ToResultIter(iter.FromSlice(found)), nil
}

// nodesFor returns the live holders of a pin. The pinset has only roots, so for any other CID it
// returns some live nodes, which bitswap asks whether they have the block.
func (r *router) nodesFor(c cid.Cid) ([]peer.AddrInfo, error) {
	if r.Restrictions.Private {
		return nil, nil
	}
	holders, err := r.holders(c)
	if err != nil {
		return nil, err
	}
	var nodes []peer.AddrInfo
	for _, id := range holders {
		if view, known := r.Reports.Lookup(id); known {
			nodes = appendIfListed(nodes, &view)
		}
	}
	if len(nodes) == 0 { // also for a pin on all peers, which has no allocations
		return sample(r.nodes(), maxCandidates), nil
	}
	return sample(nodes, len(nodes)), nil
}

// holders returns the peers to which either version of c, or a pin above it, is allocated.
func (r *router) holders(c cid.Cid) ([]peer.ID, error) {
	versions := []cid.Cid{c}
	if other, exists := cidform.Other(c); exists {
		versions = append(versions, other)
	}
	if r.Above != nil {
		versions = append(versions, r.Above(c)...)
	}
	var holders []peer.ID
	for _, version := range versions {
		pin, _, err := r.Pinset.Get(version)
		if err != nil {
			return nil, err
		}
		if !trash.Is(pin.Namespace) {
			holders = append(holders, pin.Allocations...)
		}
	}
	slices.Sort(holders)
	return slices.Compact(holders), nil
}

// sample shuffles all and returns at most n of them, which spreads the load and lets a retry find others.
func sample(all []peer.AddrInfo, n int) []peer.AddrInfo {
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(n, len(all))]
}
