package config

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/multiformats/go-multiaddr"
)

// GatewayAddresses returns the valid URLs in ipfs.gateway_urls as multiaddrs.
func (c Config) GatewayAddresses() (out []multiaddr.Multiaddr) {
	for _, text := range c.GatewayURLs {
		if addr, err := c.gatewayAddress(text); err == nil && !slices.ContainsFunc(out, addr.Equal) {
			out = append(out, addr)
		}
	}
	return out
}

// gatewayAddress converts a gateway's URL, rejecting those that Kubo would silently skip.
func (c Config) gatewayAddress(text string) (multiaddr.Multiaddr, error) {
	at, err := serviceURL(text, "https://gateway.example")
	if err != nil {
		return nil, err
	}
	host, kind := strings.ToLower(at.Hostname()), "dns"
	ip, err := netip.ParseAddr(host)
	switch {
	case at.Path != "" && at.Path != "/" || strings.ContainsAny(text, "?#"):
		return nil, errors.New("IPFS nodes cannot use a path or a query; give only the scheme, host and port")
	case err != nil && !domainName.MatchString(host), ip.IsUnspecified(), ip.Zone() != "":
		return nil, errors.New("use the host name or IP address at which clients reach the gateway")
	case at.Scheme == "http" && !ip.IsLoopback() && !ip.IsPrivate():
		return nil, errors.New("IPFS nodes use plain HTTP only with loopback and private IP addresses; use https")
	case !c.GatewayTrustless && (host == "localhost" || slices.Contains(c.GatewayDomains, host)):
		return nil, errors.New("this host redirects to subdomains (ipfs.gateway_domains), and IPFS nodes follow no redirects; use another name")
	case ip.Is4():
		kind = "ip4"
	case ip.Is6():
		kind = "ip6"
	}
	port, protocol := cmp.Or(at.Port(), "443"), "/tls/http"
	if at.Scheme == "http" {
		port, protocol = cmp.Or(at.Port(), "80"), "/http"
	}
	addr, err := multiaddr.NewMultiaddr("/" + kind + "/" + host + "/tcp/" + port + protocol)
	if err != nil || strings.Trim(port, "0") == "" {
		return nil, errors.New("the port must be 1 to 65535")
	}
	return addr, nil
}

// routingWarnings names the settings of delegated routing and the trustless mode that have no effect.
func (c Config) routingWarnings() (out []string) {
	switch {
	case c.GatewayRouting && len(c.IPFSGatewayListen) == 0:
		out = append(out, "ipfs.gateway_routing has no effect on this peer, which has no gateway; set ipfs.gateway_listen")
	case c.GatewayRouting && !c.IPFSPublic && len(c.GatewayURLs) == 0:
		out = append(out, "ipfs.gateway_routing: a private peer names no nodes, so clients find no providers; set ipfs.gateway_urls")
	}
	if c.GatewayTrustless && len(c.GatewayDomains) > 0 {
		out = append(out, "ipfs.gateway_domains has no effect, because ipfs.gateway_trustless is set")
	}
	return out
}
