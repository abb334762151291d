package mesh

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	libp2prate "github.com/libp2p/go-libp2p/x/rate"
	"github.com/multiformats/go-multiaddr"
	"golang.org/x/time/rate"
)

const (
	// A source is an IPv4 address or an IPv6 /56, and a site an IPv6 /48, as in libp2p.
	sourceBits, siteBits = 56, 48
	sourcesPerSite       = 8 // a site may have the connections of this many sources
	// memberHandshakes is what each member adds to the handshakes of its source, at once and per second.
	memberHandshakes = 4
	maxMemberSources = 8 // remembered per member
)

// Limits bounds the connections with non-members, per IPv4 address or IPv6 /56.
type Limits struct {
	Member           func(peer.ID) bool
	PerIPv4, PerIPv6 int              // open connections
	Rate, SiteRate   libp2prate.Limit // new connections; SiteRate is per IPv6 /48
	InboundOnly      bool
	// Allowlist has the entries of libp2p's allowlist. As there, a network without a peer ID may exceed PerIPv4 and PerIPv6.
	Allowlist []string
}

// Apply returns inner with l in place of its own limits per address. Those cannot exempt members,
// because libp2p applies them before it knows the peer.
func (l Limits) Apply(inner network.ResourceManager) network.ResourceManager {
	return &limiter{ResourceManager: inner, limits: l, unlimited: multiaddr.StringCast("/ip4/127.255.255.254"),
		allowed: networksOf(l.Allowlist),
		counted: map[netip.Prefix][]*connScope{}, members: map[peer.ID][]netip.Prefix{}, allowances: map[netip.Prefix]*allowance{},
		rate: libp2prate.SubnetLimiter{
			IPv4SubnetLimits: []libp2prate.SubnetLimit{{PrefixLength: 32, Limit: l.Rate}},
			IPv6SubnetLimits: []libp2prate.SubnetLimit{{PrefixLength: sourceBits, Limit: l.Rate}, {PrefixLength: siteBits, Limit: l.SiteRate}},
			GracePeriod:      time.Minute,
		}}
}

// networksOf returns the networks of an allowlist. Kubo has logged the entries that it cannot parse.
func networksOf(allowlist []string) (networks []netip.Prefix) {
	for _, entry := range allowlist {
		addr, err := multiaddr.NewMultiaddr(entry)
		if err != nil || slices.ContainsFunc(addr, func(c multiaddr.Component) bool { return c.Code() == multiaddr.P_P2P }) {
			continue
		}
		ip := ipOf(addr)
		bits := ip.BitLen()
		if mask, err := addr.ValueForProtocol(multiaddr.P_IPCIDR); err == nil {
			bits, _ = strconv.Atoi(mask) // the multiaddr is valid
		}
		networks = append(networks, netip.PrefixFrom(ip, bits))
	}
	return networks
}

type limiter struct {
	network.ResourceManager
	limits    Limits
	unlimited multiaddr.Multiaddr // on loopback, which libp2p exempts from its limits per address
	rate      libp2prate.SubnetLimiter
	allowed   []netip.Prefix

	mu         sync.Mutex
	counted    map[netip.Prefix][]*connScope // the connections that count against limits, by site
	members    map[peer.ID][]netip.Prefix    // the sources at which a member was dialed or seen, oldest first
	allowances map[netip.Prefix]*allowance   // of those sources
}

// allowance admits handshakes from a source of members, even if non-members there are at their limit.
type allowance struct {
	members map[peer.ID]bool
	pending int
	rate    *rate.Limiter
}

type connScope struct {
	network.ConnManagementScope
	limiter      *limiter
	source, site netip.Prefix
	exempt       bool // even if the peer is not a member
	allowed      bool // only the rate applies

	// Guarded by limiter.mu.
	peer      peer.ID
	allowance *allowance // until the peer is known; may be nil
	done      bool
}

// OpenConnection admits a handshake. It admits every dial, because SetPeer precedes the first packet.
func (l *limiter) OpenConnection(dir network.Direction, usesFD bool, remote multiaddr.Multiaddr) (network.ConnManagementScope, error) {
	ip := ipOf(remote)
	if ip.IsLoopback() {
		return l.ResourceManager.OpenConnection(dir, usesFD, remote)
	}
	s := &connScope{limiter: l, exempt: dir == network.DirOutbound && l.limits.InboundOnly}
	s.allowed = slices.ContainsFunc(l.allowed, func(network netip.Prefix) bool { return network.Contains(ip) })
	s.source, _ = ip.Prefix(min(sourceBits, ip.BitLen())) // zero without an IP address
	s.site, _ = ip.Prefix(min(siteBits, ip.BitLen()))
	var err error
	if s.ConnManagementScope, err = l.ResourceManager.OpenConnection(dir, usesFD, l.unlimited); err != nil {
		// The real address may be on the allowlist.
		if s.ConnManagementScope, err = l.ResourceManager.OpenConnection(dir, usesFD, remote); err != nil {
			return nil, err
		}
	}
	if dir == network.DirInbound {
		if err := l.admit(s); err != nil {
			s.Done()
			return nil, err
		}
	}
	return s, nil
}

func (l *limiter) admit(s *connScope) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a := l.allowances[s.source]; a != nil {
		maps.DeleteFunc(a.members, func(id peer.ID, _ bool) bool { return !l.limits.Member(id) })
		// The rate is that of one member, so with n members a handshake costs 1/n of the price.
		if n := len(a.members); a.pending < n*memberHandshakes && a.rate.AllowN(time.Now(), handshakePrice/n) {
			a.pending++
			s.allowance = a
			return nil
		}
	}
	return l.count(s)
}

// handshakePrice is in tokens of allowance.rate.
const handshakePrice = 1 << 16

// count applies the limits for non-members to s. The caller holds l.mu.
func (l *limiter) count(s *connScope) error {
	if slices.Contains(l.counted[s.site], s) {
		return nil
	}
	limit, open := l.limits.PerIPv6, 0
	if s.source.Addr().Is4() {
		limit = l.limits.PerIPv4
	}
	if !l.rate.Allow(s.source.Addr(), time.Now()) {
		return fmt.Errorf("%w: too many new connections with %s", network.ErrResourceLimitExceeded, s.source)
	}
	for _, other := range slices.Clone(l.counted[s.site]) {
		if other.peer != "" && l.limits.Member(other.peer) { // it has joined since
			l.uncount(other)
			l.remember(other.peer, other.source)
		} else if other.source == s.source {
			open++
		}
	}
	if s.source.IsValid() && !s.allowed && (open >= limit || len(l.counted[s.site]) >= sourcesPerSite*limit) {
		return fmt.Errorf("%w: too many connections with %s", network.ErrResourceLimitExceeded, s.source)
	}
	l.counted[s.site] = append(l.counted[s.site], s)
	return nil
}

func (l *limiter) uncount(s *connScope) {
	l.counted[s.site] = slices.DeleteFunc(l.counted[s.site], func(other *connScope) bool { return other == s })
	if len(l.counted[s.site]) == 0 {
		delete(l.counted, s.site)
	}
}

// remember adds a member to the allowance of a source. The caller holds l.mu.
func (l *limiter) remember(id peer.ID, source netip.Prefix) {
	sources := append(slices.DeleteFunc(l.members[id], func(p netip.Prefix) bool { return p == source }), source)
	if len(sources) > maxMemberSources {
		if a := l.allowances[sources[0]]; a != nil {
			if delete(a.members, id); len(a.members) == 0 {
				delete(l.allowances, sources[0])
			}
		}
		sources = sources[1:]
	}
	l.members[id] = sources
	if l.allowances[source] == nil {
		const perSecond = memberHandshakes * handshakePrice
		l.allowances[source] = &allowance{members: map[peer.ID]bool{}, rate: rate.NewLimiter(perSecond, 2*perSecond)}
	}
	l.allowances[source].members[id] = true
}

// SetPeer exempts a member's connection, and applies the limits to any other.
func (s *connScope) SetPeer(id peer.ID) error {
	if err := s.identify(id); err != nil {
		return err
	}
	return s.ConnManagementScope.SetPeer(id)
}

func (s *connScope) identify(id peer.ID) error {
	l := s.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	s.peer = id
	s.endHandshake()
	switch {
	case s.done:
		return network.ErrResourceScopeClosed
	case l.limits.Member(id):
		l.uncount(s)
		l.remember(id, s.source)
	case !s.exempt:
		return l.count(s)
	}
	return nil
}

func (s *connScope) endHandshake() {
	if s.allowance != nil {
		s.allowance.pending--
		s.allowance = nil
	}
}

// Done releases the connection. It is idempotent.
func (s *connScope) Done() {
	s.ConnManagementScope.Done()
	s.limiter.mu.Lock()
	defer s.limiter.mu.Unlock()
	s.done = true
	s.endHandshake()
	s.limiter.uncount(s)
}
