package mesh

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// interfaceCacheTime is how long libp2p may take to notice that the machine's addresses have changed.
const interfaceCacheTime = 70 * time.Second

// Interfaces follows the machine's IP addresses. The zero value is ready to use; a Mesh updates it.
type Interfaces struct {
	mu      sync.Mutex
	current map[netip.Addr]bool      // nil before the first update
	changed map[netip.Addr]time.Time // those added or removed within interfaceCacheTime
	added   []multiaddr.Multiaddr    // the listen addresses on the added ones
}

// Correct returns a host's addresses with the changes that libp2p may not have noticed yet.
func (i *Interfaces) Correct(addrs []multiaddr.Multiaddr) []multiaddr.Multiaddr {
	i.mu.Lock()
	defer i.mu.Unlock()
	return slices.DeleteFunc(slices.Concat(addrs, i.added), func(addr multiaddr.Multiaddr) bool {
		ip := ipOf(addr)
		return !i.changed[ip].IsZero() && !i.current[ip]
	})
}

// update records the machine's addresses, and returns those that it has lost since the last call.
func (i *Interfaces) update(machine, listen []multiaddr.Multiaddr) (lost []netip.Addr) {
	current := map[netip.Addr]bool{}
	for _, addr := range machine {
		if !manet.IsIP6LinkLocal(addr) {
			current[ipOf(addr)] = true
		}
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.current == nil {
		i.current, i.changed = current, map[netip.Addr]time.Time{}
	}
	maps.DeleteFunc(i.changed, func(_ netip.Addr, at time.Time) bool { return time.Since(at) > interfaceCacheTime })
	for ip := range i.current {
		if !current[ip] {
			i.changed[ip], lost = time.Now(), append(lost, ip)
		}
	}
	for ip := range current {
		if !i.current[ip] {
			i.changed[ip] = time.Now()
		}
	}
	resolved, _ := manet.ResolveUnspecifiedAddresses(listen, machine) // fails if there are none
	i.current, i.added = current, slices.DeleteFunc(resolved, func(addr multiaddr.Multiaddr) bool { return i.changed[ipOf(addr)].IsZero() })
	return lost
}

// Announced holds the multiaddrs that a machine announces in another swarm.
type Announced []string

// Extend returns addrs and, for each of their ports, an address with the IP address or DNS name of
// each of a. Ports that are open only on loopback or for the other IP version are left out.
func (a Announced) Extend(addrs []multiaddr.Multiaddr) []multiaddr.Multiaddr {
	out := slices.Clone(addrs)
	for _, text := range a {
		announced, err := multiaddr.NewMultiaddr(text)
		if err != nil || Relayed(announced) || ipOf(announced).IsLoopback() {
			continue
		}
		for _, addr := range addrs {
			if !Relayed(addr) && !ipOf(addr).IsLoopback() && resolvesTo(announced[0].Code(), addr[0].Code()) {
				out = append(out, slices.Concat(announced[:1], addr[1:]))
			}
		}
	}
	return multiaddr.Unique(out)
}

// resolvesTo reports whether a host of one multiaddr protocol can have an address of another.
func resolvesTo(host, ip int) bool {
	switch ip {
	case multiaddr.P_IP4:
		return host == ip || host == multiaddr.P_DNS || host == multiaddr.P_DNS4
	case multiaddr.P_IP6:
		return host == ip || host == multiaddr.P_DNS || host == multiaddr.P_DNS6
	}
	return false
}

// ipOf returns the IP address with which addr starts, or the zero value.
func ipOf(addr multiaddr.Multiaddr) netip.Addr {
	raw, _ := manet.ToIP(addr)
	ip, _ := netip.AddrFromSlice(raw)
	return ip.Unmap()
}

// Relayed reports whether an address leads through a relay.
func Relayed(addr multiaddr.Multiaddr) bool {
	return slices.ContainsFunc(addr, func(c multiaddr.Component) bool { return c.Code() == multiaddr.P_CIRCUIT })
}
