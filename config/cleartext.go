package config

import (
	"net/url"
	"strings"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// validateCleartext rejects credentials that the peer would send to another host without TLS.
func (c Config) validateCleartext() (p problems) {
	check := func(key, address string, hasSecret func(*url.URL) bool) {
		at, err := url.Parse(strings.TrimSpace(address)) // another check reports an invalid one
		p.addIf(!c.forceHTTP && err == nil && syntax.InTheClear(at) && hasSecret(at),
			"%s: credentials would be sent unencrypted to another host; use https, or set force_http if the network is trusted", key)
	}
	node, _ := c.NodeURL()
	check("ipfs.node", node, func(*url.URL) bool { return c.IPFSNodeAuth != "" })
	check("tracing.endpoint", c.TracingEndpoint, func(*url.URL) bool { return c.TracingHeaders != "" })
	for _, gateway := range c.sourceGateways {
		check("ipfs.source_gateways", gateway, func(at *url.URL) bool { return at.User != nil || at.RawQuery != "" })
	}
	return p
}
