package node

import (
	"net"
	"slices"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// memberDials exempts this node's dials to members from the limits per address. libp2p allows one new
// connection in 5 s, in both directions together, and Kubo has no setting for it. Two members that redial
// each other would each spend that on a dial that the other refuses. Inbound connections keep the limit,
// because their peer is not known yet.
type memberDials struct {
	network.ResourceManager // Kubo's
	members                 func() map[peer.ID]peer.AddrInfo
	book                    peerstore.AddrBook
}

// OpenConnection accounts for a dial to a member as one to loopback, for which only the limits per address
// are lifted. If that fails, the real address may still be in Swarm.ResourceMgr.Allowlist.
func (m memberDials) OpenConnection(dir network.Direction, usesFD bool, remote multiaddr.Multiaddr) (network.ConnManagementScope, error) {
	if dir == network.DirOutbound && m.hasMemberAt(directIP(remote)) {
		if scope, err := m.ResourceManager.OpenConnection(dir, usesFD, manet.IP4Loopback); err == nil {
			return scope, nil
		}
	}
	return m.ResourceManager.OpenConnection(dir, usesFD, remote)
}

func (m memberDials) hasMemberAt(ip net.IP) bool {
	if ip == nil {
		return false
	}
	matches := func(addr multiaddr.Multiaddr) bool { return ip.Equal(directIP(addr)) }
	for id, member := range m.members() {
		// The swarm stores what a name resolves to before it dials.
		if slices.ContainsFunc(member.Addrs, matches) || slices.ContainsFunc(member.Addrs, isDirectName) && slices.ContainsFunc(m.book.Addrs(id), matches) {
			return true
		}
	}
	return false
}

// directIP returns the IP address in addr, or nil if it has none or only that of a relay.
func directIP(addr multiaddr.Multiaddr) net.IP {
	if isRelayed(addr) {
		return nil
	}
	ip, _ := manet.ToIP(addr)
	return ip
}

func isDirectName(addr multiaddr.Multiaddr) bool { return !isRelayed(addr) && directIP(addr) == nil }

func isRelayed(addr multiaddr.Multiaddr) bool {
	return slices.ContainsFunc(addr, func(c multiaddr.Component) bool { return c.Code() == multiaddr.P_CIRCUIT })
}
