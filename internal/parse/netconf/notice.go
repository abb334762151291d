package netconf

import (
	"net/url"
	"slices"
	"strings"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// PublicNotice tells the operator of a public peer what that means and which ports to open.
func PublicNotice(listen, routers []string) string {
	text := "this peer is public: it announces its pins on the IPFS network, and anyone who knows a CID can fetch that content. "
	if ports := outsidePorts(listen); len(ports) > 0 {
		text += "Open " + strings.Join(ports, " and ") + " to the internet, so that others can reach it. "
	} else {
		text += "Other machines cannot dial it until ipfs.swarm has an address beyond loopback. "
	}
	if hosts := hostsOf(routers); len(hosts) > 0 {
		text += "The CIDs that it looks up are sent to " + strings.Join(hosts, " and ") + " (ipfs.delegated_routers). "
	}
	return text + "To keep the content private, set ipfs.public to false"
}

// outsidePorts returns the ports that are not on loopback, such as "TCP port 4001".
func outsidePorts(listen []string) (ports []string) {
	for _, text := range listen {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil || manet.IsIPLoopback(addr) {
			continue
		}
		for _, part := range addr {
			if part.Code() == multiaddr.P_TCP || part.Code() == multiaddr.P_UDP {
				ports = append(ports, strings.ToUpper(part.Protocol().Name)+" port "+part.Value())
			}
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

func hostsOf(urls []string) (hosts []string) {
	for _, text := range urls {
		if at, err := url.Parse(text); err == nil && at.Host != "" && !slices.Contains(hosts, at.Host) {
			hosts = append(hosts, at.Host)
		}
	}
	return hosts
}
