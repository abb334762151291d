package config

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/parse/netconf"
)

// BootstrapAuto in ipfs.bootstrap selects the built-in bootstrap peers of the public network.
const BootstrapAuto = "auto"

// domainName matches a domain with or without its final dot, and the root domain.
var domainName = regexp.MustCompile(`^(\.|([a-z0-9_-]{1,63}\.)*[a-z0-9_-]{1,63}\.?)$`)

// validateNetwork validates the settings that name IPFS nodes and services outside the cluster.
func (c Config) validateNetwork() (p problems) {
	check := func(key, text string, err error) {
		p.addIf(err != nil, "%s: %q: %w", key, withoutPassword(text), err)
	}
	for _, text := range c.IPFSBootstrap {
		if text != BootstrapAuto {
			check("ipfs.bootstrap", text, checkNodeAddress(text, true))
		}
	}
	for _, text := range c.IPFSPeering {
		check("ipfs.peering", text, checkNodeAddress(text, false)) // a peer ID without an address is allowed: the DHT finds its addresses
	}
	for _, text := range c.GatewayURLs {
		_, err := c.gatewayAddress(text)
		check("ipfs.gateway_urls", text, err)
	}
	for _, text := range c.IPFSDelegatedRouters {
		check("ipfs.delegated_routers", text, checkRouter(text))
	}
	for _, text := range c.IPFSNetwork.AppendAnnounce {
		check("ipfs.append_announce", text, netconf.CheckAppended(text))
	}
	_, err := parseRanges("ipfs.http_private_networks", c.IPFSNetwork.HTTPNetworks)
	p.addIf(err != nil, "%w", err)
	for _, domain := range slices.Sorted(maps.Keys(c.IPFSDNSResolvers)) {
		address := c.IPFSDNSResolvers[domain]
		_, duplicate := c.IPFSDNSResolvers[domain+"."]
		switch {
		case strings.HasPrefix(address, "//"): // a bare URL was given, and parsing DOMAIN:URL split it at the colon after its scheme
			p.check("ipfs.dns_resolvers", errors.New("use DOMAIN:URL, such as eth:https://dns.example/dns-query; "+
				"the domain . matches all names"))
		case !domainName.MatchString(domain):
			check("ipfs.dns_resolvers", domain, errors.New("not a domain; use a lower-case name such as eth, or . for all names"))
		case duplicate:
			check("ipfs.dns_resolvers", domain, errors.New("the domain is listed twice, with and without the final dot; remove one"))
		default:
			check("ipfs.dns_resolvers", address, checkResolver(address))
		}
	}
	return p
}

func checkNodeAddress(text string, needsAddress bool) error {
	const example = "such as /dns4/ipfs.example/tcp/4001/p2p/12D3KooW…"
	info, err := peer.AddrInfoFromString(text)
	switch {
	case err != nil:
		return fmt.Errorf("not the address and peer ID of an IPFS node, %s: %w", example, err)
	case needsAddress && len(info.Addrs) == 0:
		return errors.New("the address before the peer ID is missing; use both, " + example)
	}
	return nil
}

// serviceURL parses the URL of an HTTP service. Settings are shown to API users, so it
// must not contain credentials.
func serviceURL(text, example string) (*url.URL, error) {
	at, err := url.Parse(text)
	switch {
	case err != nil || at.Hostname() == "" || !strings.HasPrefix(text, "http://") && !strings.HasPrefix(text, "https://"):
		return nil, errors.New("not a URL such as " + example)
	case at.User != nil:
		return nil, errors.New("the URL is shown to API users, so it must not contain a user or password")
	}
	return at, nil
}

// checkRouter validates the URL of a delegated router, rejecting those that Kubo would silently skip.
func checkRouter(text string) error {
	at, err := serviceURL(text, "https://router.example")
	if err != nil {
		return err
	}
	paths := []string{"", "/routing/v1/providers", "/routing/v1/peers", "/routing/v1/ipns"}
	if !slices.Contains(paths, strings.TrimSuffix(at.Path, "/")) || strings.ContainsAny(text, "?#") {
		return errors.New("use the URL without a path, or with one of " + strings.Join(paths[1:], ", "))
	}
	return nil
}

// checkResolver accepts a DNS over HTTPS endpoint, and "" for the system's resolver.
func checkResolver(text string) error {
	if text == "" {
		return nil
	}
	at, err := serviceURL(text, "https://dns.example/dns-query")
	if err == nil && at.Scheme == "http" && !slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, at.Hostname()) {
		return errors.New("a resolver on another machine needs https://")
	}
	return err
}

func withoutPassword(text string) string {
	if at, err := url.Parse(text); err == nil && at.User != nil {
		return at.Redacted()
	}
	return text
}

// Network holds the IPFS network settings in effect, without those that the peer's kind of node ignores.
type Network struct {
	Bootstrap        []string // may contain BootstrapAuto
	Peering          []string
	DelegatedRouters []string
	HTTPRetrieval    bool
	DNSResolvers     map[string]string
}

// Network returns the network settings that apply. A private peer uses no outside
// service, and dials only those bootstrap and peering nodes that ipfs.admit lists.
func (c Config) Network() Network {
	switch {
	case c.IPFSNode != "":
		return Network{}
	case !c.IPFSPublic:
		return Network{Bootstrap: c.admitted(c.IPFSBootstrap), Peering: c.admitted(c.IPFSPeering)}
	}
	return Network{Bootstrap: c.IPFSBootstrap, Peering: c.IPFSPeering, DelegatedRouters: c.IPFSDelegatedRouters,
		HTTPRetrieval: c.IPFSHTTPRetrieval, DNSResolvers: c.IPFSDNSResolvers}
}

// admitted returns the addresses whose peer ID is in ipfs.admit.
func (c Config) admitted(addresses []string) []string {
	var out []string
	for _, text := range addresses {
		info, err := peer.AddrInfoFromString(text)
		if err == nil && slices.ContainsFunc(c.IPFSAdmit, func(admit string) bool {
			id, err := peer.Decode(admit)
			return err == nil && id == info.ID
		}) {
			out = append(out, text)
		}
	}
	return out
}

// networkWarnings names the network settings that are set and do not apply.
func (c Config) networkWarnings() []string {
	used := c.Network()
	service, nodes := "ipfs.public is false", "ipfs.public is false and ipfs.admit does not list the node"
	if c.IPFSNode != "" {
		service = "ipfs.node names an external node; configure that node"
		nodes = service
	}
	var out []string
	ignored := func(is bool, what, reason string) {
		if is {
			out = append(out, what+" is ignored: "+reason)
		}
	}
	for _, text := range c.IPFSBootstrap {
		ignored(text != BootstrapAuto && !slices.Contains(used.Bootstrap, text), "ipfs.bootstrap: "+text, nodes)
	}
	for _, text := range c.IPFSPeering {
		ignored(!slices.Contains(used.Peering, text), "ipfs.peering: "+text, nodes)
	}
	ignored(len(c.IPFSDelegatedRouters) > len(used.DelegatedRouters), "ipfs.delegated_routers", service)
	ignored(c.IPFSHTTPRetrieval != used.HTTPRetrieval, "ipfs.http_retrieval", service)
	ignored(len(c.IPFSDNSResolvers) > len(used.DNSResolvers), "ipfs.dns_resolvers", service)
	ignored(len(c.IPFSNetwork.AppendAnnounce) > 0 && c.IPFSNode != "", "ipfs.append_announce", service)
	ignored(c.IPFSNetwork.FilterPrivate && c.IPFSNode != "", "ipfs.filter_private", service)
	ignored(len(c.GatewayDenylists) > 0 && c.IPFSNode != "", "ipfs.gateway_denylists, except for downloads through the REST API,", service)
	return out
}
