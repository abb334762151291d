package mesh

import (
	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

// MemberCircuits is a connection gater that allows a relayed connection only with a member and
// through a member. Anyone who can connect could otherwise bring in peers whose addresses are filtered.
type MemberCircuits struct {
	connmgr.ConnectionGater
	Member func(peer.ID) bool
}

// InterceptAddrDial reports whether an address may be dialed.
func (g MemberCircuits) InterceptAddrDial(id peer.ID, addr multiaddr.Multiaddr) bool {
	return g.allows(id, addr) && g.ConnectionGater.InterceptAddrDial(id, addr)
}

// InterceptSecured reports whether a connection with an authenticated peer may go on.
func (g MemberCircuits) InterceptSecured(dir network.Direction, id peer.ID, conn network.ConnMultiaddrs) bool {
	return g.allows(id, conn.RemoteMultiaddr()) && g.ConnectionGater.InterceptSecured(dir, id, conn)
}

func (g MemberCircuits) allows(id peer.ID, addr multiaddr.Multiaddr) bool {
	return !Relayed(addr) || g.Member(id) && g.Member(relayOf(addr))
}

// relayOf returns the relay in a circuit address, or "" if it names none.
func relayOf(addr multiaddr.Multiaddr) peer.ID {
	text, _ := addr.ValueForProtocol(multiaddr.P_P2P)
	id, _ := peer.Decode(text)
	return id
}
