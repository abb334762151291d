package daemon

import (
	"slices"
	"strings"

	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/config"
)

// proxyOrigins returns the CORS origins of the IPFS API proxy: the configured ones and, as in Kubo,
// localhost on the proxy's own ports.
func proxyOrigins(c config.Config) []string {
	out := slices.Clone(c.ProxyOrigins)
	for _, text := range c.ProxyListen {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			continue // reported by config.Validate
		}
		port, err := addr.ValueForProtocol(multiaddr.P_TCP)
		if err != nil {
			continue // a Unix socket, which browsers cannot reach
		}
		for _, host := range []string{"127.0.0.1", "[::1]", "localhost"} {
			out = append(out, "http://"+host+":"+port, "https://"+host+":"+port)
		}
	}
	return out
}

// withFixedPorts returns the addresses whose port is not 0.
func withFixedPorts(addresses []string) []string {
	return slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return strings.HasSuffix(a, "/tcp/0") })
}
