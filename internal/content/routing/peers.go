package routing

import (
	"context"
	"slices"

	"github.com/ipfs/boxo/routing/http/types"
	"github.com/ipfs/boxo/routing/http/types/iter"
	"github.com/libp2p/go-libp2p/core/peer"
	p2p "github.com/libp2p/go-libp2p/core/routing"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/netconf"
)

const (
	protocolBitswap = "transport-bitswap"
	protocolHTTP    = "transport-ipfs-gateway-http"
)

// FindPeers returns the addresses of a gateway or of a live node of the cluster.
func (r *router) FindPeers(_ context.Context, id peer.ID, _ int) (iter.ResultIter[*types.PeerRecord], error) {
	for protocol, infos := range map[string][]peer.AddrInfo{protocolHTTP: r.gateways, protocolBitswap: r.nodes()} {
		for _, info := range infos {
			if info.ID == id {
				return iter.ToResultIter(iter.FromSlice([]*types.PeerRecord{r.peerRecord(info, protocol)})), nil
			}
		}
	}
	return nil, p2p.ErrNotFound
}

// nodes returns all nodes that may be named.
func (r *router) nodes() (nodes []peer.AddrInfo) {
	if r.Restrictions.Private {
		return nil
	}
	r.Reports.WithView(func(views []api.PeerView) {
		for i := range views {
			nodes = appendIfListed(nodes, &views[i])
		}
	})
	if len(nodes) == 0 { // a peer that starts without a leader has no reports
		return []peer.AddrInfo{{ID: r.Node.ID(), Addrs: r.Node.Addresses()}}
	}
	return nodes
}

// appendIfListed appends a peer's node if it is public and may be up. Without a leader all states
// are unknown, but the nodes still serve content.
func appendIfListed(nodes []peer.AddrInfo, view *api.PeerView) []peer.AddrInfo {
	report := &view.Report
	public := !report.Restrictions.Private && report.Stalls != nil // a version without Stalls may not report that it is private
	live := (view.State == api.PeerUp || view.State == api.PeerUnknown) && !report.Stopping && !report.NodeAway
	if !public || !live || report.IPFS == "" || len(report.IPFSAddresses) == 0 {
		return nodes
	}
	return append(nodes, peer.AddrInfo{ID: report.IPFS, Addrs: report.IPFSAddresses})
}

// peerRecord returns a new record, because boxo's filters modify it. It has loopback addresses only
// if there are no others.
func (r *router) peerRecord(info peer.AddrInfo, protocol string) *types.PeerRecord {
	if protocol == protocolBitswap { // nodes report their addresses for members too
		info.Addrs = netconf.ForClients(info.Addrs, r.FilterPrivate)
	}
	record := &types.PeerRecord{Schema: types.SchemaPeer, ID: &info.ID, Protocols: []string{protocol}}
	remote := slices.ContainsFunc(info.Addrs, func(addr multiaddr.Multiaddr) bool { return !manet.IsIPLoopback(addr) })
	for _, addr := range info.Addrs {
		if transport, _ := peer.SplitAddr(addr); len(transport) > 0 && (!remote || !manet.IsIPLoopback(addr)) {
			record.Addrs = append(record.Addrs, types.Multiaddr{Multiaddr: transport})
		}
	}
	return record
}

// gatewayID derives the peer ID that a provider record needs from a gateway's address. It is the same
// on every peer, and is no node's ID: Kubo drops the other addresses of a peer that it reaches by HTTP.
func gatewayID(addr multiaddr.Multiaddr) peer.ID {
	hash, _ := multihash.Sum(addr.Bytes(), multihash.SHA2_256, -1) // fails only for an unknown hash function
	return peer.ID(hash)
}
