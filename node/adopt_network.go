package node

import (
	"maps"
	"slices"
	"strings"

	"github.com/ipfs/boxo/autoconf"
	kubo "github.com/ipfs/kubo/config"
)

// ExistingNetwork holds the network settings of a Kubo repository. It omits the routers and
// resolvers named "auto", which Kubo gets from its AutoConf service.
type ExistingNetwork struct {
	// NotPublic lists the signs that Kubo did not connect to the public network or did not announce its
	// pins there. Each is a reason to keep the node off that network.
	NotPublic []string
	// DefaultBootstrap is true if the config uses Kubo's built-in bootstrap peers. Bootstrap lists any others.
	DefaultBootstrap bool
	Bootstrap        []string
	Peering          []string
	DelegatedRouters []string
	HTTPRetrieval    bool
	DNSResolvers     map[string]string
	// Ignored describes the config's other network and access settings that have no effect here.
	Ignored []string
}

func existingNetwork(k *kubo.Config, hasSwarmKey bool) ExistingNetwork {
	out := ExistingNetwork{DNSResolvers: maps.Clone(k.DNS.Resolvers), Ignored: ignoredSettings(k)}
	builtIn, _ := kubo.ParseBootstrapPeers(autoconf.FallbackBootstrapPeers) // the built-in addresses are valid, so this cannot fail
	mainnet := k.AutoConf.Enabled.WithDefault(true) && k.AutoConf.URL.WithDefault(autoconf.MainnetAutoConfURL) == autoconf.MainnetAutoConfURL
	for _, addr := range k.Bootstrap {
		infos, err := kubo.ParseBootstrapPeers([]string{addr})
		switch {
		case addr == kubo.AutoPlaceholder:
			out.DefaultBootstrap = out.DefaultBootstrap || mainnet
		case err == nil && slices.Contains(idsOf(builtIn), infos[0].ID):
			out.DefaultBootstrap = true
		default:
			out.Bootstrap = append(out.Bootstrap, addr)
		}
	}
	for _, info := range k.Peering.Peers {
		id := "/p2p/" + info.ID.String()
		if len(info.Addrs) == 0 {
			out.Peering = append(out.Peering, id)
		}
		for _, addr := range info.Addrs {
			out.Peering = append(out.Peering, strings.TrimSuffix(addr.String(), id)+id)
		}
	}
	out.DelegatedRouters = slices.DeleteFunc(slices.Clone(k.Routing.DelegatedRouters),
		func(url string) bool { return url == kubo.AutoPlaceholder })
	maps.DeleteFunc(out.DNSResolvers, func(_, url string) bool { return url == kubo.AutoPlaceholder || url == "" })
	// Kubo enables HTTP retrieval by default, but it works only with a delegated router to find providers.
	out.HTTPRetrieval = k.HTTPRetrieval.Enabled.WithDefault(len(out.DelegatedRouters) > 0)
	routing := k.Routing.Type.WithDefault(kubo.DefaultRoutingType)
	out.NotPublic = matchingTexts([]note{
		{hasSwarmKey, "the repository has a swarm.key"},
		{routing == "none" || routing == "delegated" || routing == "custom", "Routing.Type is " + routing},
		{!out.DefaultBootstrap && len(out.Bootstrap) == 0, "Bootstrap lists no peers"},
		{!k.Provide.Enabled.WithDefault(true), "Provide.Enabled is false"},
		{k.Provide.DHT.Interval.WithDefault(kubo.DefaultProvideDHTInterval) == 0, "Provide.DHT.Interval is 0"},
		{k.Provide.Strategy.WithDefault("") == "mfs", "Provide.Strategy announces no pins"},
		{!k.Bitswap.ServerEnabled.WithDefault(true), "Bitswap.ServerEnabled is false"},
	})
	return out
}

func ignoredSettings(k *kubo.Config) []string {
	custom := func(url string) bool { return url != kubo.AutoPlaceholder }
	return matchingTexts([]note{
		{slices.Contains(k.Routing.DelegatedRouters, kubo.AutoPlaceholder) ||
			slices.Contains(slices.Collect(maps.Values(k.DNS.Resolvers)), kubo.AutoPlaceholder),
			`the routers and DNS resolvers named "auto": AutoConf is off; ipfs.kubo_defaults adds only the IPNI router, so name others in ipfs.delegated_routers and ipfs.dns_resolvers`},
		{slices.ContainsFunc(k.Ipns.DelegatedPublishers, custom), "Ipns.DelegatedPublishers: IPNS records are not sent to routers"},
		{len(k.Routing.IgnoreProviders) > 0, "Routing.IgnoreProviders: all providers are used"},
		{len(k.API.Authorizations) > 0, "API.Authorizations: the peer's APIs refuse every request until it has users; set http.users"},
		{len(k.Addresses.Swarm) == 0, "the empty Addresses.Swarm: the node listens on ipfs.swarm, so that other peers can reach it"},
	})
}

type note struct {
	applies bool
	text    string
}

func matchingTexts(all []note) []string {
	var out []string
	for _, s := range all {
		if s.applies {
			out = append(out, s.text)
		}
	}
	return out
}
