package node

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/x/rate"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/ring"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// checkInterval is the time between pings to the members in demand. Other neighbours get every second one.
	checkInterval = 5 * time.Second
	// dialJitter keeps two nodes that dial each other from doing so at the same moment every time.
	dialJitter = 300 * time.Millisecond
)

func (p *peerManager) isMember(id peer.ID) bool {
	_, member := p.memberSet()[id]
	return member
}

// meshOption prepares Kubo's host for a mesh.Mesh. Non-members keep Kubo's
// limits per address, and its Swarm.ResourceMgr.Allowlist.
func (p *peerManager) meshOption(c *libp2p.Config, allowlist []string) error {
	if _, off := c.ResourceManager.(*network.NullResourceManager); !off {
		c.ResourceManager = mesh.Limits{Member: p.isMember, PerIPv4: 8, PerIPv6: 16, Allowlist: allowlist,
			Rate: rate.Limit{RPS: 0.2, Burst: 16}, SiteRate: rate.Limit{RPS: 0.5, Burst: 80}}.Apply(c.ResourceManager)
	}
	kubo := c.AddrsFactory // replaces all addresses with Config.Announce, if that is set
	c.AddrsFactory = func(addrs []multiaddr.Multiaddr) []multiaddr.Multiaddr {
		if addrs = p.config.Cluster.Announce.Extend(p.interfaces.Correct(addrs)); kubo != nil {
			return kubo(addrs)
		}
		return addrs
	}
	// After 100 failed dials, as in an outage, libp2p refuses 99 of 100 dials over IPv6 or UDP.
	listens := func(protocol string) bool {
		return slices.ContainsFunc(p.config.SwarmListen, func(addr string) bool { return strings.Contains(addr, protocol) })
	}
	var options []libp2p.Option
	if !c.Relay { // Kubo's config turns circuits off
		options = append(options, libp2p.EnableRelay())
		c.ConnectionGater = mesh.MemberCircuits{ConnectionGater: c.ConnectionGater, Member: p.isMember}
	}
	if listens("/ip6/") {
		options = append(options, libp2p.IPv6BlackHoleSuccessCounter(nil))
	}
	if !listens("/tcp/") {
		options = append(options, libp2p.UDPBlackHoleSuccessCounter(nil))
	}
	return c.Apply(options...)
}

// runMesh runs the node's mesh, and checks the connections to neighbours and to the members in
// demand, until ctx ends. Pings would keep the others from becoming idle.
func (l *memberLinks) runMesh(ctx context.Context) {
	l.dials.Go(func() {
		if err := l.open.mesh.Run(ctx); err != nil {
			l.peers.logger.Error("members behind NAT may not reach this IPFS node", "err", err)
		}
	})
	for round := 0; backoff.Poll(ctx, checkInterval); round++ {
		members, neighbours := l.peers.topology()
		needed := l.peers.demand.current(l.peers.idleTimeout)
		for id := range members {
			if neighbours[id] && round%2 == 0 || needed[id] != nil {
				l.dials.Go(func() { l.open.mesh.Check(ctx, id) })
			}
		}
	}
}

// dialMember dials a member directly and, if that fails, through other members.
func (p *peerManager) dialMember(ctx context.Context, o *openNode, info peer.AddrInfo) {
	if o.mesh == nil {
		p.redial(ctx, o, info)
		return
	}
	members, neighbours := p.topology()
	attempt, cancel := context.WithTimeout(ctx, dialTimeout-redialInterval/10) // ends before the tick that starts the next
	defer cancel()
	if neighbours[info.ID] && !shouldDial(o, info.ID) {
		backoff.Sleep(attempt, rand.N(dialJitter))
	}
	var relays []peer.ID // a distant member's neighbours, which are connected to it
	if !neighbours[info.ID] {
		relays = slices.Collect(maps.Keys(ring.Neighbours(info.ID, p.memberIDs())))
	}
	needed := p.demand.current(p.idleTimeout)
	mayRelay := func(id peer.ID) bool { return neighbours[id] || needed[id] != nil || slices.Contains(relays, id) }
	o.mesh.Dial(attempt, info.ID, mayRelay, func() { p.redial(attempt, o, info) })
	if len(relays) > 0 && !connected(o, info.ID) && !slices.ContainsFunc(relays, func(id peer.ID) bool { return connected(o, id) }) {
		p.redial(ctx, o, members[relays[0]]) // for the next attempt
	}
}
