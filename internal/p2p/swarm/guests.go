package swarm

import (
	"slices"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/control"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/iplimit"
)

// Who knows the swarm's secret can connect, and as many peers at once as it
// likes to be: so few of them as are guests at a time, of one address above all.
const (
	maxGuests           = 64
	MaxGuestsPerAddress = 16
)

// Guests bounds the connections of peers that are no members.
type Guests struct {
	trust atomic.Pointer[Trust] // nil: nobody is known yet
	here  *iplimit.Crowd[network.Conn]
}

// NewGuests lets everybody in until it knows whom to trust.
func NewGuests() *Guests {
	return &Guests{here: iplimit.New(maxGuests, MaxGuestsPerAddress, asks)}
}

// Trust tells it who the members are.
func (g *Guests) Trust(t *Trust) { g.trust.Store(t) }

// asks says whether a guest is about what guests come for.
func asks(c network.Conn) bool {
	return slices.ContainsFunc(c.GetStreams(), func(s network.Stream) bool { return s.Protocol() == protocol.ID(api.JoinProtocol) })
}

// has says whether a connected peer is a guest.
func (g *Guests) has(id peer.ID) bool {
	t := g.trust.Load()
	return t != nil && !t.knows(id)
}

// InterceptUpgraded lets everybody in. For a guest another one may have to go.
func (g *Guests) InterceptUpgraded(c network.Conn) (bool, control.DisconnectReason) {
	t := g.trust.Load()
	if c.Stat().Direction == network.DirOutbound || t == nil {
		return true, 0
	}
	at := iplimit.AddressOf(c.RemoteMultiaddr())
	if t.isMemberAt(c.RemotePeer(), at) {
		return true, 0
	}
	g.here.RemoveFunc(func(c network.Conn) bool { return c.IsClosed() || t.knows(c.RemotePeer()) })
	if out, crowded := g.here.Add(c, at); crowded {
		_ = out.Close() // it may be closed already
	}
	return true, 0
}

// InterceptPeerDial lets all through, as do the others.
func (g *Guests) InterceptPeerDial(peer.ID) bool                      { return true }
func (g *Guests) InterceptAddrDial(peer.ID, multiaddr.Multiaddr) bool { return true }
func (g *Guests) InterceptAccept(network.ConnMultiaddrs) bool         { return true }
func (g *Guests) InterceptSecured(network.Direction, peer.ID, network.ConnMultiaddrs) bool {
	return true
}

// widen lets many members ask one for blocks at the same time. How many requests one makes is
// bounded by who makes them, and by libp2p's own limits for each peer.
func widen(limits *rcmgr.ScalingLimitConfig) {
	const streams = 4096
	limits.AddProtocolLimit(protocol.ID(api.LendProtocol), rcmgr.BaseLimit{Streams: 2 * streams, StreamsInbound: streams, StreamsOutbound: streams, Memory: 256 << 20}, rcmgr.BaseLimitIncrease{})
}

// addStreams is more than the adds that a peer takes at a time (512: see adder.Config.MaxMemory).
// Each has a stream to each of its holders from its first block until its pin is made.
const addStreams = 640

// makeRoomForAdds gives the streams of adds places of their own, so that they take none from raft
// and rpc, and an add that was taken is not refused by its holder.
func makeRoomForAdds(limits *rcmgr.ScalingLimitConfig) {
	const window = 256 << 10 // what the muxer sets aside for a stream, and seldom needs
	streams := func(n int) rcmgr.BaseLimit {
		return rcmgr.BaseLimit{Streams: 2 * n, StreamsInbound: n, StreamsOutbound: n, Memory: int64(2 * n * window)}
	}
	grow := func(limit *rcmgr.BaseLimit, by rcmgr.BaseLimit) {
		limit.Streams, limit.Memory = limit.Streams+by.Streams, limit.Memory+by.Memory
		limit.StreamsInbound, limit.StreamsOutbound = limit.StreamsInbound+by.StreamsInbound, limit.StreamsOutbound+by.StreamsOutbound
	}
	one, all := streams(addStreams), streams(4*addStreams)
	const holders = 16 // of each add; the adder bounds what goes out
	all.StreamsOutbound, all.Streams = holders*addStreams, all.StreamsInbound+holders*addStreams
	limits.AddProtocolPeerLimit(protocol.ID(api.BlocksProtocol), one, rcmgr.BaseLimitIncrease{})
	limits.AddProtocolLimit(protocol.ID(api.BlocksProtocol), all, rcmgr.BaseLimitIncrease{})
	grow(&limits.PeerBaseLimit, one)
	grow(&limits.SystemBaseLimit, all)
}

// narrowDoor gives those who want to join fewer streams than members have. In
// all there are as many as the guests can open together: the door itself sees
// to it that few of them are read at a time.
func narrowDoor(limits *rcmgr.ScalingLimitConfig) {
	const perPeer, inbound = 4, 2 * maxGuests * 4
	limits.AddProtocolLimit(protocol.ID(api.JoinProtocol), rcmgr.BaseLimit{Streams: inbound + 64, StreamsInbound: inbound, StreamsOutbound: 64, Memory: 16 << 20}, rcmgr.BaseLimitIncrease{})
	limits.AddProtocolPeerLimit(protocol.ID(api.JoinProtocol), rcmgr.BaseLimit{Streams: 2 * perPeer, StreamsInbound: perPeer, StreamsOutbound: perPeer, Memory: 1 << 20}, rcmgr.BaseLimitIncrease{})
}
