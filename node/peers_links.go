package node

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/boxo/peering"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
)

// searchDelay is how long the connected nodes get to send a block that bitswap wants, before the
// node connects to all members.
const searchDelay = 500 * time.Millisecond

// memberLinks opens and closes the connections to members. Only peerManager.run uses it.
type memberLinks struct {
	peers      *peerManager
	open       *openNode
	configured []peer.ID // the nodes in Config.Peering, which stay connected

	members    map[peer.ID]peer.AddrInfo
	neighbours map[peer.ID]bool
	traffic    map[peer.ID]traffic   // of connected members that are not neighbours
	missing    map[peer.ID]time.Time // since when each neighbour is disconnected
	wants      *cid.Set              // what bitswap wanted at the last noteWants

	dials   sync.WaitGroup
	dialing sync.Map // the IDs being dialled
}

// traffic is the number of bytes exchanged with a node, and since when it has not changed.
type traffic struct {
	bytes int64
	since time.Time
}

// update applies a change of the members to Kubo's peering service and connection manager.
func (l *memberLinks) update() {
	members, neighbours := l.peers.topology()
	kubo := l.open.core
	for id := range l.members {
		if slices.Contains(l.configured, id) {
			continue
		}
		if l.neighbours[id] && !neighbours[id] {
			kubo.Peering.RemovePeer(id)
		}
		if _, stays := members[id]; !stays {
			kubo.PeerHost.ConnManager().Unprotect(id, peering.ConnmgrTag)
		}
	}
	for id, info := range members {
		old, known := l.members[id]
		if known && neighbours[id] == l.neighbours[id] && slices.EqualFunc(old.Addrs, info.Addrs, multiaddr.Multiaddr.Equal) {
			continue
		}
		if !known && connected(l.open, id) {
			if err := announce.DropServer(kubo.PeerHost.EventBus(), id); err != nil {
				l.peers.logger.Debug("a new member may remain an AutoNAT server", "peer", id, "error", err)
			}
		}
		exemptFromFilters(kubo.Filters, info)
		kubo.PeerHost.ConnManager().Protect(id, peering.ConnmgrTag)
		if neighbours[id] && shouldDial(l.open, id) {
			kubo.Peering.AddPeer(info)
		}
	}
	l.members, l.neighbours = members, neighbours
	l.peers.closeUnadmitted(l.open)
}

// dialMissing dials the disconnected neighbours, and the other members that are in demand. A neighbour
// with a lower ID gets dialWait to dial first, which it cannot if this node is behind NAT.
func (l *memberLinks) dialMissing(ctx context.Context) {
	maps.DeleteFunc(l.missing, func(id peer.ID, _ time.Time) bool { return !l.neighbours[id] || connected(l.open, id) })
	for id := range l.neighbours {
		if l.missing[id].IsZero() && !connected(l.open, id) {
			l.missing[id] = time.Now()
		}
		if since, missing := l.missing[id]; shouldDial(l.open, id) || missing && time.Since(since) >= dialWait {
			l.dial(ctx, id)
		}
	}
	for id := range l.peers.demand.current(l.peers.idleTimeout) {
		if !l.neighbours[id] {
			l.dial(ctx, id)
		}
	}
}

// dial starts to dial a member, unless it is connected or being dialled.
func (l *memberLinks) dial(ctx context.Context, id peer.ID) {
	info, member := l.members[id]
	if !member {
		return
	}
	if connected(l.open, id) {
		l.peers.demand.markTried(id)
		return
	}
	if _, busy := l.dialing.LoadOrStore(id, true); busy {
		return
	}
	l.dials.Go(func() {
		defer l.dialing.Delete(id)
		l.peers.dialMember(ctx, l.open, info)
		l.peers.demand.markTried(id)
	})
}

// dialIfIsolated dials any one other member while none is connected, because all neighbours may be down.
func (l *memberLinks) dialIfIsolated(ctx context.Context) {
	if len(l.members) == len(l.neighbours) || slices.ContainsFunc(l.open.core.PeerHost.Network().Peers(), l.isMember) {
		return
	}
	for id := range l.members { // the order is random
		if !l.neighbours[id] {
			l.dial(ctx, id)
			return
		}
	}
}

func (l *memberLinks) isMember(id peer.ID) bool {
	_, member := l.members[id]
	return member
}

// closeIdle closes the connections that this node dialled to members other than its neighbours, once
// they are neither in demand nor have carried data for idleTimeout. Those that the member dialled
// are left to it: an earlier release would dial again at once.
func (l *memberLinks) closeIdle() {
	swarm, before, needed := l.open.core.PeerHost.Network(), l.traffic, l.peers.demand.current(l.peers.idleTimeout)
	peers := swarm.Peers()
	if l.traffic = nil; !slices.ContainsFunc(peers, func(id peer.ID) bool { return l.neighbours[id] }) {
		return // the node would be isolated
	}
	for _, id := range peers {
		if !l.isMember(id) || l.neighbours[id] || needed[id] != nil || slices.Contains(l.configured, id) {
			continue
		}
		stats, last := l.open.core.Reporter.GetBandwidthForPeer(id), before[id]
		if bytes := stats.TotalIn + stats.TotalOut; last.since.IsZero() || bytes != last.bytes {
			last = traffic{bytes, time.Now()}
		}
		if l.traffic == nil {
			l.traffic = map[peer.ID]traffic{}
		}
		if l.traffic[id] = last; time.Since(last.since) < l.peers.idleTimeout {
			continue
		}
		for _, c := range swarm.ConnsToPeer(id) {
			if c.Stat().Direction == network.DirOutbound {
				_ = c.Close() // it is closed even on error
			}
		}
	}
}

// noteWants remembers the blocks that bitswap is looking for. It reports whether there are any, and
// members that nobody may be asking.
func (l *memberLinks) noteWants() bool {
	if l.wants = nil; len(l.members) == len(l.neighbours) || len(l.peers.leftToBitswap()) == 0 {
		return false
	}
	for _, c := range l.open.bitswap.GetWantlist() {
		if l.wants == nil {
			l.wants = cid.NewSet()
		}
		l.wants.Add(c)
	}
	return l.wants != nil
}

// wantsRemain reports whether bitswap still wants one of the blocks that noteWants saw.
func (l *memberLinks) wantsRemain() bool {
	return l.wants != nil && slices.ContainsFunc(l.open.bitswap.GetWantlist(), l.wants.Has)
}
