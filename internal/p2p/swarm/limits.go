package swarm

import (
	"fmt"
	"sync"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/libp2p/go-libp2p/p2p/net/connmgr"
	"github.com/libp2p/go-libp2p/x/rate"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/muxer"
)

// guestStreams limits a non-member's inbound streams: one request, and a few for libp2p itself.
const guestStreams = 4

// guestLimiter enforces guestStreams. A stream counts against the shared limit before its protocol
// is known, so one non-member could otherwise lock out members. It also records which members
// open streams.
type guestLimiter struct {
	network.ResourceManager
	guests *Gater

	mu   sync.Mutex
	open map[peer.ID]int // inbound streams per non-member
}

func (f *guestLimiter) OpenStream(p peer.ID, dir network.Direction) (network.StreamManagementScope, error) {
	if dir == network.DirOutbound || !f.guests.isGuest(p) {
		f.guests.usage.record(p)
		return f.ResourceManager.OpenStream(p, dir)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.open[p] >= guestStreams {
		return nil, fmt.Errorf("%w: %s is not a member and already has %d open streams, the limit", network.ErrResourceLimitExceeded, p, f.open[p])
	}
	scope, err := f.ResourceManager.OpenStream(p, dir)
	if err != nil {
		return nil, err
	}
	f.open[p]++
	return &guestStream{StreamManagementScope: scope, done: sync.OnceFunc(func() { f.closed(p) })}, nil
}

func (f *guestLimiter) closed(p peer.ID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.open[p]--; f.open[p] == 0 {
		delete(f.open, p)
	}
}

// guestStream releases its slot when it is done.
type guestStream struct {
	network.StreamManagementScope
	done func()
}

func (g *guestStream) Done() {
	g.StreamManagementScope.Done()
	g.done()
}

// swarmLimits returns the libp2p options that bound connections and streams. Connections still in
// their handshake get at most half of the file descriptors.
func swarmLimits(connections int, guests *Gater) ([]libp2p.Option, error) {
	high := min(400, connections*3/4)
	trim, err := connmgr.NewConnManager(high/2, high)
	if err != nil {
		return nil, err
	}
	scaled := rcmgr.DefaultLimits
	libp2p.SetDefaultServiceLimits(&scaled)
	setJoinLimits(&scaled)
	setStreamBudget(&scaled, api.RPCProtocol, callStreams, 4*callStreams)
	setStreamBudget(&scaled, api.LendProtocol, callStreams, 4*callStreams)
	setStreamBudget(&scaled, api.BlocksProtocol, addStreams, muxer.MaxBlocked(4*addStreams)) // a slow disk blocks them
	// The budgets share this memory. It also bounds the streams of non-members that the muxer has not handed over yet.
	scaled.SystemBaseLimit.Memory += 8 * addStreams * muxer.Reservation
	own := rcmgr.PartialLimitConfig{
		System: rcmgr.ResourceLimits{FD: rcmgr.LimitVal(connections)},
		// A stream is transient until its protocol is negotiated; allow for the streams of all non-members.
		Transient: rcmgr.ResourceLimits{FD: rcmgr.LimitVal(connections / 2),
			StreamsInbound: 4 * maxGuests * guestStreams, Streams: 5 * maxGuests * guestStreams},
	}
	var resources network.ResourceManager
	fixed := rcmgr.NewFixedLimiter(own.Build(scaled.AutoScale()))
	if resources, err = rcmgr.NewResourceManager(fixed); err != nil {
		return nil, err
	}
	resources = addressLimits(guests).Apply(resources)
	if guests != nil {
		resources = &guestLimiter{ResourceManager: resources, guests: guests, open: map[peer.ID]int{}}
	}
	return []libp2p.Option{libp2p.ConnectionManager(trim), libp2p.ResourceManager(resources)}, nil
}

// addressLimits returns the limits on inbound connections of non-members. The rate exceeds that at
// which a peer redials while it is not yet known as a member. guests may be nil.
func addressLimits(guests *Gater) mesh.Limits {
	return mesh.Limits{InboundOnly: true, PerIPv4: 8, PerIPv6: 8,
		Rate: rate.Limit{RPS: 8, Burst: 16}, SiteRate: rate.Limit{RPS: 20, Burst: 80},
		Member: func(id peer.ID) bool { return guests != nil && guests.trust.Load() != nil && !guests.isGuest(id) }}
}

// callStreams is the most calls, and the most fetches of blocks, between two peers in each direction. Each has a
// stream for at least a round trip, so libp2p's default of 64 is too few for the clients of a distant peer, or a drain.
const callStreams = 1024

// addStreams is the most streams of added blocks between two peers, in each direction. It exceeds
// the concurrent adds of a peer (512; see adder.Config.MaxMemory). An add has one stream to each
// receiving peer until its pin is created.
const addStreams = 640

// setStreamBudget gives a protocol its own budget of streams, so that it does not starve Raft and the others, and a
// peer does not refuse a request that the sender accepted.
func setStreamBudget(limits *rcmgr.ScalingLimitConfig, id protocol.ID, perPeer, inbound int) {
	grow := func(limit *rcmgr.BaseLimit, by rcmgr.BaseLimit) {
		limit.Streams, limit.Memory = limit.Streams+by.Streams, limit.Memory+by.Memory
		limit.StreamsInbound, limit.StreamsOutbound = limit.StreamsInbound+by.StreamsInbound, limit.StreamsOutbound+by.StreamsOutbound
	}
	one, all := streamLimit(perPeer, 2*int64(perPeer)*muxer.Reservation), streamLimit(inbound, 2*int64(inbound)*muxer.Reservation)
	const holders = 16 // per request; the sender limits its requests itself
	all.StreamsOutbound, all.Streams = holders*perPeer, all.StreamsInbound+holders*perPeer
	limits.AddProtocolPeerLimit(id, one, rcmgr.BaseLimitIncrease{})
	limits.AddProtocolLimit(id, all, rcmgr.BaseLimitIncrease{})
	grow(&limits.PeerBaseLimit, one)
	all.Memory = 0
	grow(&limits.SystemBaseLimit, all)
}

// setJoinLimits allows few streams of the join protocol per peer, but in total as many as all
// non-members can open. The join server limits how many it reads at once.
func setJoinLimits(limits *rcmgr.ScalingLimitConfig) {
	const perPeer, inbound = 4, 2 * maxGuests * 4
	total := rcmgr.BaseLimit{Streams: inbound + 64, StreamsInbound: inbound, StreamsOutbound: 64, Memory: 16 << 20}
	limits.AddProtocolLimit(api.JoinProtocol, total, rcmgr.BaseLimitIncrease{})
	limits.AddProtocolPeerLimit(protocol.ID(api.JoinProtocol), streamLimit(perPeer, 1<<20), rcmgr.BaseLimitIncrease{})
}

// streamLimit allows n streams in each direction.
func streamLimit(n int, memory int64) rcmgr.BaseLimit {
	return rcmgr.BaseLimit{Streams: 2 * n, StreamsInbound: n, StreamsOutbound: n, Memory: memory}
}
