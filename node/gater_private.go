package node

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
)

// privateFilter refuses dials to the ranges of Kubo's "server" profile, except to members and configured
// nodes. Swarm.AddrFilters cannot do that: it knows no peer IDs, so an exemption would hold for every
// provider record, and would miss a node that is known by its name.
type privateFilter struct {
	connmgr.ConnectionGater
	peers *peerManager
}

// InterceptAddrDial reports whether an address, whose name has been resolved, may be dialled. The dial of a
// relay is checked by itself.
func (f privateFilter) InterceptAddrDial(id peer.ID, addr multiaddr.Multiaddr) bool {
	return (!serverFilters().AddrBlocked(addr) || mesh.Relayed(addr) || f.peers.isKnownAt(id, addr)) && f.ConnectionGater.InterceptAddrDial(id, addr)
}

// isKnownAt reports whether the cluster or the settings place a node at addr. Anyone can name the ID of a
// member in a record, so the ID is enough only for Admit, which has no addresses.
func (p *peerManager) isKnownAt(id peer.ID, addr multiaddr.Multiaddr) bool {
	peering, _ := p.config.peeringPeers() // validated by New
	for _, info := range slices.Concat(peering, p.network.Load().bootstrapNodes, []peer.AddrInfo{p.memberSet()[id]}) {
		if info.ID == id && slices.ContainsFunc(info.Addrs, func(known multiaddr.Multiaddr) bool { return mayStandFor(known, addr) }) {
			return true
		}
	}
	return slices.Contains(p.config.Admit, id)
}

// mayStandFor reports whether known has the IP address of addr, or a name and its port.
func mayStandFor(known, addr multiaddr.Multiaddr) bool {
	switch {
	case len(known) == 0 || len(addr) < 2:
		return false
	case manet.IsThinWaist(known[:1]):
		return known[0].Equal(&addr[0])
	}
	return known[0].Code() == multiaddr.P_DNSADDR || len(known) > 1 && known[1].Equal(&addr[1])
}
