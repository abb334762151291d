package kuborpc

import (
	"strconv"
	"strings"
)

// settings maps keys of Kubo's config to the peer settings that replace them. The first match wins.
var settings = []struct{ key, setting string }{
	{"Addresses.Announce", "ipfs.announce"},
	{"Addresses.AppendAnnounce", "ipfs.append_announce"},
	{"Addresses.API", "ipfsproxy.listen"},
	{"Addresses.Gateway", "ipfs.gateway_listen"},
	{"Addresses.NoAnnounce", "ipfs.filter_private"},
	{"Addresses.Swarm", "ipfs.swarm"},
	{"API.Authorizations", "http.users"},
	{"API.HTTPHeaders", "ipfsproxy.origins"},
	{"AutoNAT", "ipfs.public"},
	{"Bootstrap", "ipfs.bootstrap"},
	{"Datastore.StorageMax", "ipfs.storage_max"},
	{"Discovery", "ipfs.public"},
	{"DNS.Resolvers", "ipfs.dns_resolvers"},
	{"Gateway.NoFetch", "ipfs.gateway_fetch"},
	{"Gateway.PublicGateways", "ipfs.gateway_domains"},
	{"HTTPRetrieval.Enabled", "ipfs.http_retrieval"},
	{"Mounts.FuseAllowOther", "ipfs.mount_allow_other"},
	{"Mounts", "ipfs.mount"},
	{"Peering", "ipfs.peering"},
	{"Provide.DHT.Interval", "ipfs.provide_interval"},
	{"Provide.Enabled", "ipfs.provide"},
	{"Provide.Strategy", "ipfs.provide"},
	{"Reprovider.Interval", "ipfs.provide_interval"},
	{"Reprovider.Strategy", "ipfs.provide"},
	{"Routing.DelegatedRouters", "ipfs.delegated_routers"},
	{"Routing", "ipfs.public"},
	{"Swarm.DisableNatPortMap", "ipfs.port_mapping"},
	{"Swarm.RelayClient", "ipfs.public"},
}

// fileSections are the parts of Kubo's config that have no peer setting; the node reads them from
// its repository's config file.
var fileSections = []string{"Import", "Swarm.AddrFilters", "Swarm.ConnMgr"}

// within reports whether key is section or a key below it.
func within(key, section string) bool { return key == section || strings.HasPrefix(key, section+".") }

// howToSet returns the refusal for setting a key of Kubo's config, naming the alternative.
func howToSet(key string) string {
	refusal := strconv.Quote(key) + " cannot be set through a cluster peer; "
	for _, s := range settings {
		if within(key, s.key) {
			return refusal + "change the setting " + s.setting + " in service.json and restart the peer"
		}
	}
	if key == "Swarm.AddrFilters" {
		refusal += "the setting ipfs.filter_private has the filters of the server profile; for others, "
	}
	for _, section := range fileSections {
		if within(key, section) {
			return refusal + "stop the peer and set it in the file named config in its IPFS repository" +
				" (ipfs/ in the data directory, or the setting ipfs.repo)"
		}
	}
	return refusal + "no setting replaces it ('cluster-service config show' lists the settings)"
}
