package node

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/boxo/peering"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/node/internal/ipnssync"
)

const (
	dialTimeout  = 5 * time.Second
	holdersAtOne = 4                       // holders dialled for one fetch
	dialWait     = 1500 * time.Millisecond // for a peer whose part it is to dial us
	// dialEvery is how often those who are not connected are dialled. A fetch that begins
	// meanwhile waits as long. Kubo's peering service backs off to ten minutes; a new node of a
	// private cluster is refused at first by those who have not heard of it yet.
	dialEvery = time.Second
	// meetingTime is how long the others may take to be connected with a node that has started.
	meetingTime = 2 * dialTimeout
)

// neighbours are the nodes to stay connected with.
type neighbours struct {
	config  Config
	logger  *slog.Logger
	changed chan struct{} // has room for one

	peersMu sync.Mutex
	self    peer.ID                   // "" while there is no repository
	peers   map[peer.ID]peer.AddrInfo // never changed in place
}

// Peer replaces the set of nodes to stay connected with. Unless the node is
// public, its connections with others end, and it makes none any more. Of each pair only the
// one with the lower ID dials, since the dials of two nodes that dial each other at the same
// moment can both fail. May be called at any time, also before Run.
func (n *Node) Peer(infos []peer.AddrInfo) { n.neighbours.replace(infos) }

// Reaches says whether this node is connected with another. May be called at
// any time.
func (n *Node) Reaches(id peer.ID) bool {
	o := n.current()
	return o != nil && connected(o, id)
}

func (n *neighbours) replace(infos []peer.AddrInfo) {
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	n.peers = map[peer.ID]peer.AddrInfo{}
	for _, info := range infos {
		if info.ID != "" && info.ID != n.self {
			n.peers[info.ID] = info
		}
	}
	select {
	case n.changed <- struct{}{}:
	default:
	}
}

func (n *neighbours) peerSet() map[peer.ID]peer.AddrInfo {
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	return n.peers
}

// online returns what says whether another node can be asked for a block: one is connected, or is
// about to be, as the network has only just opened.
func (n *neighbours) online(peers network.Network) func() bool {
	opened := time.Now()
	return func() bool {
		return len(peers.Peers()) > 0 || time.Since(opened) < meetingTime && len(n.peerSet()) > 0
	}
}

// known are the nodes to stay connected with.
func (n *neighbours) known() []peer.ID { return slices.Collect(maps.Keys(n.peerSet())) }

func idsOf(infos []peer.AddrInfo) []peer.ID {
	ids := make([]peer.ID, 0, len(infos))
	for _, info := range infos {
		ids = append(ids, info.ID)
	}
	return ids
}

// identity is the node's own.
func (n *neighbours) identity() peer.ID {
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	return n.self
}

func (n *neighbours) identify(id peer.ID) {
	n.peersMu.Lock()
	defer n.peersMu.Unlock()
	n.self = id
}

// keepPeers brings Kubo's peering service in line with the peering set. The
// service waits seconds before its first dial, so that is made here.
func (n *neighbours) keepPeers(ctx context.Context, o *opened) {
	have := map[peer.ID]peer.AddrInfo{}
	var dials sync.WaitGroup
	defer dials.Wait()
	again := time.NewTicker(dialEvery)
	defer again.Stop()
	configured, _ := n.config.peeringPeers() // validated by New
	for _, info := range configured {
		letIn(o.core.Filters, info)
		dials.Go(func() { n.dial(ctx, o, info) })
	}
	for {
		want := n.peerSet()
		for id := range have {
			if _, ok := want[id]; !ok && !slices.Contains(idsOf(configured), id) {
				o.core.Peering.RemovePeer(id)
				o.core.PeerHost.ConnManager().Unprotect(id, peering.ConnmgrTag)
			}
		}
		for id, info := range want {
			old, known := have[id]
			if known && slices.EqualFunc(old.Addrs, info.Addrs, sameAddr) {
				continue
			}
			letIn(o.core.Filters, info)
			if !dialsTo(o, id) {
				o.core.PeerHost.ConnManager().Protect(id, peering.ConnmgrTag)
				continue
			}
			o.core.Peering.AddPeer(info)
			dials.Go(func() { n.redial(ctx, o, info) })
		}
		have = want
		n.turnOut(o)
		select {
		case <-n.changed:
		case <-again.C:
			for id, info := range want {
				if dialsTo(o, id) && !connected(o, id) {
					dials.Go(func() { n.redial(ctx, o, info) })
				}
			}
		case <-ctx.Done():
			return
		}
	}
}

func sameAddr(a, b multiaddr.Multiaddr) bool { return a.Equal(b) }

// dialsTo says whether it is this node's part to dial a peer.
func dialsTo(o *opened, id peer.ID) bool { return o.core.Identity < id }

func connected(o *opened, id peer.ID) bool {
	return o.core.PeerHost.Network().Connectedness(id) == network.Connected
}

// redial dials a node to stay connected with, however often that was in vain. The swarm itself
// refuses to dial for 5 s after one failure and for up to 5 minutes after many, and one is enough
// that both nodes dial at the same moment: over TCP that is a single connection, on which each
// takes the other for the server. Fetches would stand still for as long.
func (n *neighbours) redial(ctx context.Context, o *opened, info peer.AddrInfo) {
	if s, ok := o.core.PeerHost.Network().(*swarm.Swarm); ok {
		s.Backoff().Clear(info.ID)
	}
	n.dial(ctx, o, info)
}

func (n *neighbours) dial(ctx context.Context, o *opened, info peer.AddrInfo) {
	if connected(o, info.ID) || len(info.Addrs) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if err := o.core.PeerHost.Connect(ctx, info); err != nil {
		n.logger.Debug("could not connect", "peer", info.ID, "error", err)
	}
}

// connect sees to it that a holder is connected, if any can be: none is dialled
// when one is already. It returns as soon as one is.
func (n *neighbours) connect(ctx context.Context, o *opened, holders []peer.AddrInfo) {
	var others []peer.AddrInfo
	for _, h := range holders {
		if h.ID == o.core.Identity || h.ID == "" {
			continue
		}
		if connected(o, h.ID) {
			return
		}
		others = append(others, h)
	}
	if len(others) == 0 {
		return
	}
	var dials sync.WaitGroup
	defer dials.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // before the wait: who does not answer holds up nobody
	one := make(chan struct{}, holdersAtOne)
	others = others[:min(len(others), holdersAtOne)]
	for _, h := range others {
		dials.Go(func() {
			defer func() { one <- struct{}{} }()
			n.reach(ctx, o, h)
		})
	}
	for range others {
		<-one
		if slices.ContainsFunc(others, func(h peer.AddrInfo) bool { return connected(o, h.ID) }) {
			return
		}
	}
}

const (
	// originAfter is how long a fetch looks for its blocks before their origins are dialled: most
	// of these were a user's machine, and are long gone.
	originAfter = time.Second
	// originRest is the most that lies between two such dials: a fetch may wait for hours.
	originRest = time.Minute
)

// reachOrigins connects to the holders that are no neighbours, some at a time, again and again
// until it is told to end. A pin's other holders are connected and may have nothing of it yet, and
// then its origins alone have it.
func (n *neighbours) reachOrigins(ctx context.Context, o *opened, holders []peer.AddrInfo) (end func()) {
	members := n.peerSet()
	origins := slices.DeleteFunc(slices.Clone(holders), func(h peer.AddrInfo) bool {
		_, is := members[h.ID]
		return is || h.ID == "" || h.ID == o.core.Identity || !n.admits(h.ID)
	})
	if len(origins) == 0 {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var dials sync.WaitGroup
	dials.Go(func() {
		next := time.NewTimer(originAfter)
		defer next.Stop()
		for rest := dialTimeout; ; rest = min(rest+dialTimeout, originRest) {
			select {
			case <-next.C:
			case <-ctx.Done():
				return
			}
			some := min(len(origins), holdersAtOne)
			for _, h := range origins[:some] {
				dials.Go(func() { n.dial(ctx, o, h) })
			}
			origins = slices.Concat(origins[some:], origins[:some])
			next.Reset(rest)
		}
	})
	return func() { cancel(); dials.Wait() }
}

// reach connects to a holder. One whose part it is to dial us, being a peer
// with a lower ID, is given the time to do so first.
func (n *neighbours) reach(ctx context.Context, o *opened, h peer.AddrInfo) {
	if _, peered := n.peerSet()[h.ID]; peered && !dialsTo(o, h.ID) && n.awaitConnection(ctx, o, h.ID) {
		return
	}
	n.dial(ctx, o, h)
}

func (n *neighbours) awaitConnection(ctx context.Context, o *opened, id peer.ID) bool {
	came := make(chan struct{}, 1)
	notify := &network.NotifyBundle{ConnectedF: func(_ network.Network, c network.Conn) {
		if c.RemotePeer() == id {
			select {
			case came <- struct{}{}:
			default:
			}
		}
	}}
	o.core.PeerHost.Network().Notify(notify)
	defer o.core.PeerHost.Network().StopNotify(notify)
	timer := time.NewTimer(dialWait)
	defer timer.Stop()
	if connected(o, id) {
		return true
	}
	select {
	case <-came:
		return true
	case <-timer.C:
	case <-ctx.Done():
	}
	return connected(o, id)
}

// cluster is what the node's routing knows of the others.
func (n *Node) cluster() ipnssync.Cluster {
	return ipnssync.Cluster{Logger: n.logger, Has: func(id peer.ID) bool {
		_, ok := n.peerSet()[id]
		return ok
	}, Begin: func() (context.Context, func(), error) {
		_, ctx, done, err := n.begin(context.Background(), "a name that another node asks for")
		return ctx, done, err
	}}
}
