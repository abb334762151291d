package swarm

import (
	"slices"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/control"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/iplimit"
)

// Limits on connections from non-members (guests). Anyone with the swarm secret can connect, under
// any number of peer IDs.
const (
	maxGuests           = 64
	MaxGuestsPerAddress = 16
)

// Gater is a connection gater that limits connections from non-members.
type Gater struct {
	trust atomic.Pointer[Trust] // nil until SetTrust
	conns *iplimit.Set[network.Conn]
	usage usage // for the AddressBook
	signs signs // likewise
}

// NewGater returns a Gater. It admits every connection until SetTrust tells it who the members are.
func NewGater() *Gater {
	return &Gater{conns: iplimit.New(maxGuests, MaxGuestsPerAddress, isJoining)}
}

// SetTrust gives the Gater the means to tell members from non-members, and so turns its limits on.
func (g *Gater) SetTrust(t *Trust) { g.trust.Store(t) }

// isJoining reports whether a connection has a stream of the join protocol.
func isJoining(c network.Conn) bool {
	return slices.ContainsFunc(c.GetStreams(), func(s network.Stream) bool { return s.Protocol() == protocol.ID(api.JoinProtocol) })
}

func (g *Gater) isGuest(id peer.ID) bool {
	t := g.trust.Load()
	return t != nil && !t.knows(id)
}

// InterceptUpgraded accepts every connection, but may evict another non-member's.
func (g *Gater) InterceptUpgraded(c network.Conn) (bool, control.DisconnectReason) {
	t := g.trust.Load()
	if c.Stat().Direction == network.DirOutbound || t == nil {
		return true, 0
	}
	at := iplimit.AddressOf(c.RemoteMultiaddr())
	if t.isMemberAt(c.RemotePeer(), at) {
		return true, 0
	}
	g.conns.RemoveFunc(func(c network.Conn) bool { return c.IsClosed() || t.knows(c.RemotePeer()) })
	if out, evicted := g.conns.Add(c, at); evicted {
		_ = out.Close() // may already be closed
	}
	return true, 0
}

// InterceptPeerDial accepts every dial, and records that the peer is needed.
func (g *Gater) InterceptPeerDial(id peer.ID) bool {
	g.usage.record(id)
	return true
}

// InterceptAddrDial accepts everything, as does InterceptAccept.
func (g *Gater) InterceptAddrDial(peer.ID, multiaddr.Multiaddr) bool { return true }
func (g *Gater) InterceptAccept(network.ConnMultiaddrs) bool         { return true }

// InterceptSecured refuses a non-member that uses a retired key. Nobody can vouch for it: a member with
// such a key joined before the rotation, so this peer's own records list it.
func (g *Gater) InterceptSecured(_ network.Direction, id peer.ID, conn network.ConnMultiaddrs) bool {
	if keyed, ok := conn.(*keyedConn); !ok || keyed.ring.isCurrent(keyed.remote) {
		return true
	}
	t := g.trust.Load()
	return t != nil && t.listed(id)
}
