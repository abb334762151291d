package gateway

import (
	"net/http"

	boxo "github.com/ipfs/boxo/gateway"
)

const routingPath = "/routing/v1"

// applyTrustless restricts a trustless gateway to verifiable responses. It serves no sites, so it
// treats all hosts alike.
func (c Config) applyTrustless(config *boxo.Config) {
	if c.Trustless {
		config.DeserializedResponses, config.NoDNSLink, config.PublicGateways = false, true, nil
	}
}

// mountRouting adds the routing API to the gateway's own hosts. Sites on subdomain and DNSLink hosts
// keep that path, because boxo prefixes their requests with the content root before paths sees them.
func (c Config) mountRouting(config boxo.Config, paths *http.ServeMux) {
	if c.Routing == nil {
		return
	}
	paths.Handle(routingPath+"/", c.Routing)
	for _, host := range config.PublicGateways {
		host.Paths = append(host.Paths, routingPath)
	}
}
