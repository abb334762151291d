package announce

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	basichost "github.com/libp2p/go-libp2p/p2p/host/basic"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"golang.org/x/net/publicsuffix"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
)

// autoNATHost has the results of AutoNAT, which host.Host omits.
type autoNATHost interface {
	Reachability() network.Reachability
	ConfirmedAddrs() (reachable, unreachable, unknown []multiaddr.Multiaddr)
}

var _ autoNATHost = (*basichost.BasicHost)(nil)

// Evidence is what a node knows about its place in the public network.
type Evidence struct {
	connected bool                  // to a server of the public DHT that is no member
	published []multiaddr.Multiaddr // what the node tells others to dial
	// overall is from AutoNAT v1, which dials only the IP address that it sees the node come from.
	overall network.Reachability
	// AutoNAT v2 tests each public address that the node listens on or has learned, but not those of ipfs.announce.
	passed, failed, pending []multiaddr.Multiaddr
}

// Gather reads the evidence from memory. The node must have a DHT.
func Gather(kubo *core.IpfsNode, isMember func(peer.ID) bool) Evidence {
	e := Evidence{connected: hasOutsider(kubo, kubo.DHT.WAN, isMember), published: kubo.PeerHost.Addrs()}
	if h, ok := kubo.PeerHost.(autoNATHost); ok {
		e.overall = h.Reachability()
		e.passed, e.failed, e.pending = h.ConfirmedAddrs()
	}
	return e
}

// A verdict is the conclusion from Evidence.
type verdict struct {
	state          api.Reachability
	detail, remedy string
	announces      bool // its announcements leave the cluster, and name a public address
	early          bool // every node has this state for a moment after its start
}

const (
	connectRemedy = "Allow outgoing connections and DNS, and set ipfs.bootstrap to nodes of the public network that are running; or set ipfs.public to false."
	addressRemedy = "Forward the ports of ipfs.swarm (4001, TCP and UDP) from a public address to this machine, and announce that address. " +
		"ipfs.announce replaces all learned and relay addresses, so it must name a public one or be empty."
	checkRemedy = "Check the address from a node outside your network with 'ipfs swarm connect'. " +
		"If that fails, correct it, or open the ports of ipfs.swarm (4001, TCP and UDP) to the internet."
)

func (e Evidence) verdict() verdict {
	if !e.connected {
		return verdict{state: api.ReachabilityDisconnected, early: true, remedy: connectRemedy,
			detail: "its IPFS node has no connection to the public DHT, so it announces nothing there"}
	}
	direct, relayed := e.publicAddresses()
	v := e.directVerdict(direct)
	v.announces = relayed || len(direct) > 0
	if relayed && v.state == api.ReachabilityNone {
		v.state, v.early = api.ReachabilityRelayed, false
		v.detail += ". A relay carries no content, so only nodes that succeed in hole punching can fetch from it"
	}
	return v
}

// directVerdict disregards relays.
func (e Evidence) directVerdict(direct []multiaddr.Multiaddr) verdict {
	own := slices.Concat(e.passed, e.failed, e.pending)
	foreign := func(a multiaddr.Multiaddr) bool {
		return !slices.ContainsFunc(own, func(b multiaddr.Multiaddr) bool { return a[0].Equal(&b[0]) })
	}
	if at := slices.IndexFunc(direct, func(a multiaddr.Multiaddr) bool {
		// An open port says nothing about another machine's IP address. A name is taken to mean this machine.
		return multiaddr.Contains(e.passed, a) || e.portIsOpen(a) && (len(own) == 0 || !foreign(a) || hostName(a) != "")
	}); at >= 0 {
		return verdict{state: api.ReachabilityDirect}
	}
	untested := slices.IndexFunc(direct, func(a multiaddr.Multiaddr) bool { return foreign(a) || len(e.passed) > 0 })
	switch {
	case len(direct) == 0 && (len(e.failed) == 0 || len(e.passed) > 0):
		return verdict{state: api.ReachabilityNone, early: true, detail: "its IPFS node announces no public address of its own", remedy: addressRemedy}
	case len(direct) == 0:
		return closedPort(e.failed[0])
	case len(e.passed) == 0 && e.overall == network.ReachabilityUnknown:
		return verdict{state: api.ReachabilityUnknown, detail: "no outside node has tested its addresses yet"}
	case untested >= 0:
		return verdict{state: api.ReachabilityUnknown, remedy: checkRemedy,
			detail: fmt.Sprintf("AutoNAT cannot confirm the announced address %s", direct[untested])}
	}
	return closedPort(direct[0])
}

// portIsOpen reports whether a test vouches for the TCP or UDP port of addr. AutoNAT v1 does not name the port that passed.
func (e Evidence) portIsOpen(addr multiaddr.Multiaddr) bool {
	return e.overall == network.ReachabilityPublic || slices.ContainsFunc(e.passed, func(passed multiaddr.Multiaddr) bool {
		return len(addr) > 1 && len(passed) > 1 && addr[1].Equal(&passed[1])
	})
}

func closedPort(addr multiaddr.Multiaddr) verdict {
	return verdict{state: api.ReachabilityNone, remedy: catalog.Of(api.AlertPublicUnreachable).Remedy,
		detail: fmt.Sprintf("outside nodes failed to dial its IPFS node at %s", addr[0].Value())}
}

// publicAddresses returns the published addresses that may work without a relay, and whether there is a relay.
func (e Evidence) publicAddresses() (direct []multiaddr.Multiaddr, relayed bool) {
	for _, a := range e.published {
		if !isPublic(a) || multiaddr.Contains(e.failed, a) {
			continue
		}
		if _, err := a.ValueForProtocol(multiaddr.P_CIRCUIT); err == nil {
			relayed = true
		} else {
			direct = append(direct, a)
		}
	}
	return direct, relayed
}

// isPublic is stricter than libp2p, for which the names of containers and Kubernetes services are public.
func isPublic(a multiaddr.Multiaddr) bool {
	if !manet.IsPublicAddr(a) {
		return false
	}
	name := strings.TrimSuffix(strings.ToLower(hostName(a)), ".")
	if name == "" {
		return true
	}
	dot := strings.LastIndexByte(name, '.')
	_, icann := publicsuffix.PublicSuffix("example." + name[dot+1:])
	return dot >= 0 && icann
}

// hostName returns the DNS name with which an address begins, or "".
func hostName(a multiaddr.Multiaddr) string {
	switch a[0].Code() {
	case multiaddr.P_DNS, multiaddr.P_DNS4, multiaddr.P_DNS6, multiaddr.P_DNSADDR:
		return a[0].Value()
	}
	return ""
}
