package node

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/semaphore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/ring"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
	"github.com/holdfast-ipfs/holdfast/node/internal/ipnssync"
)

const (
	dialTimeout    = 5 * time.Second
	maxHolderDials = 4                       // holders that one fetch dials at a time
	dialWait       = 1500 * time.Millisecond // how long to wait for a peer that is responsible for dialling this node
	// redialInterval is how often disconnected members are dialled, and so how long a fetch may wait
	// for them. Kubo's peering service backs off to ten minutes, which is too slow: members of a
	// private cluster refuse a new node until they learn that it has joined.
	redialInterval = time.Second
	// startupGrace is how long members may take to connect to a node that has just started.
	startupGrace = 2 * dialTimeout
)

// peerManager connects the node to the cluster's other IPFS nodes and decides which peers may
// connect. See docs/internals/decisions/connections.md.
type peerManager struct {
	config       Config
	logger       *slog.Logger
	changed      chan struct{} // capacity 1
	demand       demand
	idleTimeout  time.Duration       // how long a connection on demand outlasts its last use
	originDials  *semaphore.Weighted // see maxOriginDials
	dialing      sync.Map            // the origins being dialled
	introduced   introductions
	network      atomic.Pointer[networkSettings]
	interfaces   mesh.Interfaces
	unannounced  announce.Backlog
	innerLimiter announce.InnerLimiter
	visibility   announce.Visibility
	reach        announce.Reach     // only run uses it
	takedowns    announce.Takedowns // likewise

	mu         sync.Mutex
	self       peer.ID                   // "" until the repository exists
	members    map[peer.ID]peer.AddrInfo // the cluster's other IPFS nodes; the map is replaced, never modified
	neighbours map[peer.ID]bool          // the members to stay connected to; replaced like members
	dependents []peer.ID                 // see Node.StayConnected; replaced like members
}

func newPeerManager(c Config, logger *slog.Logger, self peer.ID) *peerManager {
	p := &peerManager{config: c, logger: logger, self: self, changed: make(chan struct{}, 1),
		demand: demand{added: make(chan struct{}, 1)}, idleTimeout: ring.IdleTimeout, originDials: semaphore.NewWeighted(maxOriginDials)}
	p.network.Store(c.networkSettings())
	return p
}

// Peer replaces the set of the cluster's nodes. The node stays connected to up to six of them, and
// connects to the others on demand. A node that is neither Public nor Private disconnects from
// peers that are no longer admitted. Of two neighbours the one with the lower ID dials first, because
// simultaneous dials can both fail. Peer may be called before Run.
func (n *Node) Peer(infos []peer.AddrInfo) { n.peers.setMembers(infos) }

// StayConnected replaces the set of members that the node dials and stays connected to besides its
// neighbours, because they would not connect on demand. It keeps ids, and may be called before Run.
func (n *Node) StayConnected(ids []peer.ID) {
	n.peers.mu.Lock()
	defer n.peers.mu.Unlock()
	n.peers.dependents = ids
}

func (p *peerManager) dependentIDs() []peer.ID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dependents
}

// Reaches reports whether the node is connected to id. It returns false if the node is not open.
func (n *Node) Reaches(id peer.ID) bool {
	o := n.ops.current()
	return o != nil && connected(o, id)
}

func (p *peerManager) setMembers(infos []peer.AddrInfo) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.members = map[peer.ID]peer.AddrInfo{}
	for _, info := range infos {
		if info.ID != "" && info.ID != p.self {
			p.members[info.ID] = info
		}
	}
	p.chooseNeighbours()
}

// chooseNeighbours must follow every change of self or members. The caller holds p.mu.
func (p *peerManager) chooseNeighbours() {
	p.neighbours = ring.Neighbours(p.self, slices.Collect(maps.Keys(p.members)))
	notify(p.changed)
}

// topology returns the other members, and those of them that are neighbours.
func (p *peerManager) topology() (members map[peer.ID]peer.AddrInfo, neighbours map[peer.ID]bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.members, p.neighbours
}

func (p *peerManager) memberSet() map[peer.ID]peer.AddrInfo {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.members
}

// onlineFunc returns a function that reports whether a block could be fetched from another node:
// one is connected, or the node has just started and members are about to connect.
func (p *peerManager) onlineFunc(peers network.Network) func() bool {
	opened := time.Now()
	return func() bool {
		return len(peers.Peers()) > 0 || time.Since(opened) < startupGrace && len(p.memberSet()) > 0
	}
}

func (p *peerManager) memberIDs() []peer.ID { return slices.Collect(maps.Keys(p.memberSet())) }

func idsOf(infos []peer.AddrInfo) []peer.ID {
	ids := make([]peer.ID, 0, len(infos))
	for _, info := range infos {
		ids = append(ids, info.ID)
	}
	return ids
}

func (p *peerManager) selfID() peer.ID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.self
}

func (p *peerManager) setSelfID(id peer.ID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.self = id
	p.chooseNeighbours()
}

// run keeps the node connected to its neighbours and to the members in demand until ctx ends. It
// dials neighbours directly too, because Kubo's peering service waits several seconds before its
// first dial.
func (p *peerManager) run(ctx context.Context, o *openNode) {
	links := &memberLinks{peers: p, open: o, missing: map[peer.ID]time.Time{}}
	defer links.dials.Wait()
	save := p.loadUnannounced(ctx, o)
	defer save()
	redial := time.NewTimer(redialInterval)
	configured, _ := p.config.peeringPeers() // validated by New
	for _, info := range configured {
		exemptFromFilters(o.core.Filters, info)
		links.dials.Go(func() { p.dial(ctx, o, info) })
	}
	links.configured = idsOf(configured)
	links.update()
	if o.mesh != nil {
		links.dials.Go(func() { links.runMesh(ctx) })
	}
	links.dials.Go(func() { p.keepOutsiders(ctx, o) })
	p.announceAllowed(ctx, o)
	var recheck <-chan time.Time
	for {
		links.dialMissing(ctx)
		select {
		case <-p.changed:
			links.update()
		case <-p.demand.added:
		case <-redial.C:
			redial.Reset(backoff.UntilPoll(redialInterval))
			p.demand.add(p.dependentIDs())
			p.closeUnadmitted(o)
			links.closeIdle()
			links.dialIfIsolated(ctx)
			p.dialIntroduced(ctx, o, &links.dials)
			p.announceAllowed(ctx, o)
			p.announceMissed(ctx, o, links.isMember)
			if links.noteWants() {
				recheck = time.After(searchDelay)
			}
		case <-recheck:
			if links.wantsRemain() {
				p.demand.add(p.leftToBitswap())
			}
		case <-ctx.Done():
			return
		}
	}
}

// shouldDial reports whether this node dials id first. The higher peer ID waits for dialWait.
func shouldDial(o *openNode, id peer.ID) bool { return o.core.Identity < id }

func connected(o *openNode, id peer.ID) bool {
	return o.core.PeerHost.Network().Connectedness(id) == network.Connected
}

// redial dials a member, ignoring the swarm's backoff of 5 seconds to 5 minutes, which would stall
// fetches. A simultaneous dial is enough to trigger the backoff: over TCP it yields one connection
// on which both sides act as the client.
func (p *peerManager) redial(ctx context.Context, o *openNode, info peer.AddrInfo) {
	clearBackoff(o, info)
	p.dial(ctx, o, info)
}

func (p *peerManager) dial(ctx context.Context, o *openNode, info peer.AddrInfo) {
	if connected(o, info.ID) || len(info.Addrs) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if err := o.core.PeerHost.Connect(ctx, info); err != nil {
		p.logger.Debug("could not connect", "peer", info.ID, "error", err)
	}
}

// connect tries to connect to at least one holder that is a member, and returns as soon as it has.
// It dials nothing if one is no neighbour and can be reached through Config.Lend.
func (p *peerManager) connect(ctx context.Context, o *openNode, holders []peer.AddrInfo) {
	members, neighbours := p.topology()
	var others []peer.AddrInfo
	lends := false
	for _, h := range holders {
		if _, member := members[h.ID]; !member || h.ID == o.core.Identity {
			continue
		}
		if connected(o, h.ID) {
			return
		}
		lends = lends || !neighbours[h.ID] && p.config.Lend != nil
		others = append(others, h)
	}
	if len(others) == 0 || lends {
		return
	}
	var dials sync.WaitGroup
	defer dials.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // runs before dials.Wait, so an unresponsive holder causes no delay
	one := make(chan struct{}, maxHolderDials)
	others = others[:min(len(others), maxHolderDials)]
	for _, h := range others {
		dials.Go(func() {
			defer func() { one <- struct{}{} }()
			p.connectHolder(ctx, o, h)
		})
	}
	for range others {
		<-one
		if slices.ContainsFunc(others, func(h peer.AddrInfo) bool { return connected(o, h.ID) }) {
			return
		}
	}
}

// connectHolder connects to a holder. If the holder is a neighbour that is responsible for dialling,
// it first waits for that dial.
func (p *peerManager) connectHolder(ctx context.Context, o *openNode, h peer.AddrInfo) {
	if _, neighbours := p.topology(); neighbours[h.ID] && !shouldDial(o, h.ID) && p.awaitConnection(ctx, o, h.ID) {
		return
	}
	p.dial(ctx, o, h)
}

func (p *peerManager) awaitConnection(ctx context.Context, o *openNode, id peer.ID) bool {
	connectedNow := make(chan struct{}, 1)
	notifiee := &network.NotifyBundle{ConnectedF: func(_ network.Network, c network.Conn) {
		if c.RemotePeer() == id {
			notify(connectedNow)
		}
	}}
	o.core.PeerHost.Network().Notify(notifiee)
	defer o.core.PeerHost.Network().StopNotify(notifiee)
	if connected(o, id) {
		return true
	}
	select {
	case <-connectedNow:
		return true
	case <-time.After(dialWait):
	case <-ctx.Done():
	}
	return connected(o, id)
}

func (n *Node) ipnsCluster() ipnssync.Cluster {
	return ipnssync.Cluster{Logger: n.logger, Lookup: n.NameRecord, Wall: n.config.Wall, Health: n.config.Cluster.Health, Has: func(id peer.ID) bool {
		_, ok := n.peers.memberSet()[id]
		return ok
	}, HasOthers: func() bool {
		members := n.peers.memberSet()
		_, self := members[n.ID()]
		return len(members) > 1 || len(members) == 1 && !self
	}, Connect: func(ctx context.Context) {
		if o := n.ops.current(); o != nil {
			n.peers.connectAll(ctx, o)
		}
	}, Begin: func() (context.Context, func(), error) {
		_, ctx, done, err := n.ops.begin(context.Background(), "IPNS request from another node")
		return ctx, done, err
	}}
}

// offlineAfter is how long a public node may have no connection outside its cluster before it
// raises an alert. It dials its bootstrap peers at least every 30 seconds.
const offlineAfter = time.Minute

// offlineDetector detects that a public node is not connected to the public network.
type offlineDetector struct {
	mu    sync.Mutex
	since time.Time // first check that found no outside connection; zero while connected
}

// conditions returns an alert if only cluster members have been connected for offlineAfter.
func (l *offlineDetector) conditions(connected []peer.ID, members map[peer.ID]peer.AddrInfo) []api.Condition {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case slices.ContainsFunc(connected, func(id peer.ID) bool { _, member := members[id]; return !member }):
		l.since = time.Time{}
		return nil
	case l.since.IsZero():
		l.since = time.Now()
	}
	if time.Since(l.since) < offlineAfter {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertNoPublicPeers,
		Detail: "this peer is public, but its IPFS node has no connection outside the cluster: " +
			"the public network cannot find its content, and it cannot fetch from there"})
}
