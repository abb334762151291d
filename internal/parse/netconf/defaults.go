package netconf

import (
	"slices"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// KuboRouter is the IPNI indexer that Kubo asks. The path limits a node to lookups of providers.
const KuboRouter = "https://cid.contact/routing/v1/providers"

// KuboSwarm returns the addresses on which Kubo listens by default.
func KuboSwarm() (addrs []string) {
	for _, host := range []string{"/ip4/0.0.0.0", "/ip6/::"} {
		for _, port := range []string{"/tcp/4001", "/udp/4001/quic-v1", "/udp/4001/quic-v1/webtransport", "/udp/4001/webrtc-direct"} {
			addrs = append(addrs, host+port)
		}
	}
	return addrs
}

// OnLoopback reports whether there are listen addresses, and all are on loopback.
func OnLoopback(listen []string) bool {
	return len(listen) > 0 && !slices.ContainsFunc(listen, func(text string) bool {
		addr, err := multiaddr.NewMultiaddr(text)
		return err != nil || !manet.IsIPLoopback(addr)
	})
}
