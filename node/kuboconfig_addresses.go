package node

import (
	"slices"
	"sync"

	kubo "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
	"github.com/holdfast-ipfs/holdfast/internal/parse/netconf"
)

// serverFilters returns the ranges of Kubo's "server" profile. The caller must not change them.
var serverFilters = sync.OnceValue(func() *multiaddr.Filters {
	var k kubo.Config
	_ = kubo.Profiles["server"].Transform(&k) // never fails
	filters := multiaddr.NewFilters()
	for _, addr := range parseAddrs(k.Swarm.AddrFilters) {
		if ips, err := manet.MultiaddrToIPNet(addr); err == nil {
			filters.AddFilter(*ips, multiaddr.ActionDeny)
		}
	}
	return filters
})

// parseAddrs returns the valid multiaddrs among texts.
func parseAddrs(texts []string) (addrs []multiaddr.Multiaddr) {
	for _, text := range texts {
		if addr, err := multiaddr.NewMultiaddr(text); err == nil {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// appendedAddrs splits the addresses to append into complete ones, and hosts that stand for all ports of the node.
func (c Config) appendedAddrs() (complete []string, hosts mesh.Announced) {
	for _, addr := range parseAddrs(c.Cluster.Swarm.AppendAnnounce) {
		if len(addr) == 1 && addr[0].Code() != multiaddr.P_DNSADDR {
			hosts = append(hosts, addr.String())
		} else {
			complete = append(complete, addr.String())
		}
	}
	return complete, hosts
}

// hidesAddrs reports whether hidden can be true for an address of the node. Those in Announce are never hidden.
func (c Config) hidesAddrs() bool {
	return len(c.Announce) == 0 &&
		(c.Cluster.Swarm.FilterPrivate || c.Public && slices.ContainsFunc(parseAddrs(c.Cluster.Announce), netconf.LocalName))
}

// hidden reports whether an address that the node has found for itself is only for the members.
func (c Config) hidden(addr multiaddr.Multiaddr) bool {
	return c.Public && netconf.LocalName(addr) || c.Cluster.Swarm.FilterPrivate && serverFilters().AddrBlocked(addr)
}

// announceOption removes the hidden addresses from those that the host announces, and adds the appended
// hosts. It must follow meshOption.
func (c Config) announceOption(options *libp2p.Config) error {
	complete, hosts := c.appendedAddrs()
	inner, hides, appended, at := options.AddrsFactory, c.hidesAddrs(), parseAddrs(complete), parseAddrs(hosts)
	if !hides && len(hosts) == 0 {
		return nil
	}
	options.AddrsFactory = func(found []multiaddr.Multiaddr) []multiaddr.Multiaddr {
		atHosts := slices.DeleteFunc(hosts.Extend(found), func(addr multiaddr.Multiaddr) bool { return !multiaddr.Contains(at, addr[:1]) })
		return append(atHosts, multiaddr.FilterAddrs(inner(found), func(addr multiaddr.Multiaddr) bool {
			return !hides || !c.hidden(addr) || multiaddr.Contains(appended, addr)
		})...)
	}
	return nil
}

// memberAddrs returns the addresses at which members reach the node: those that h announces, and the hidden ones.
func (p *peerManager) memberAddrs(h host.Host) []multiaddr.Multiaddr {
	if !p.config.hidesAddrs() {
		return h.Addrs()
	}
	own, _ := h.Network().InterfaceListenAddresses() // fails only if the machine has no address
	own = p.config.Cluster.Announce.Extend(p.interfaces.Correct(slices.DeleteFunc(own, manet.IsIP6LinkLocal)))
	return multiaddr.Unique(append(multiaddr.FilterAddrs(own, p.config.hidden), h.Addrs()...))
}
