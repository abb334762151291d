package kuborpc

import (
	"strconv"
	"strings"
)

// settings maps keys of Kubo's config to the peer settings that replace them. The first match wins.
var settings = []struct{ key, setting string }{
	{"Addresses.Announce", "ipfs.announce"},
	{"Addresses.AppendAnnounce", "ipfs.announce"},
	{"Addresses.API", "ipfsproxy.listen"},
	{"Addresses.Gateway", "ipfs.gateway_listen"},
	{"Addresses.Swarm", "ipfs.swarm"},
	{"API.Authorizations", "http.users"},
	{"API.HTTPHeaders", "ipfsproxy.origins"},
	{"AutoNAT", "ipfs.public"},
	{"Datastore.StorageMax", "ipfs.storage_max"},
	{"Discovery", "ipfs.public"},
	{"Gateway.NoFetch", "ipfs.gateway_fetch"},
	{"Gateway.PublicGateways", "ipfs.gateway_domains"},
	{"Mounts.FuseAllowOther", "ipfs.mount_allow_other"},
	{"Mounts", "ipfs.mount"},
	{"Provide.DHT.Interval", "ipfs.provide_interval"},
	{"Provide.Enabled", "ipfs.provide"},
	{"Provide.Strategy", "ipfs.provide"},
	{"Reprovider.Interval", "ipfs.provide_interval"},
	{"Reprovider.Strategy", "ipfs.provide"},
	{"Routing", "ipfs.public"},
	{"Swarm.RelayClient", "ipfs.public"},
}

// fromFile are keys that have no peer setting and that the node reads from its repository's config file.
var fromFile = []string{"Import", "Swarm.AddrFilters", "Swarm.ConnMgr"}

// within reports whether key is section or a key below it.
func within(key, section string) bool { return key == section || strings.HasPrefix(key, section+".") }

// useSetting is the remedy that names a peer setting.
func useSetting(name string) string {
	return "change the setting " + name + " in service.json and restart the peer"
}

// howToSet says what to do instead of setting a key of Kubo's config.
func howToSet(key string) string {
	refusal := strconv.Quote(key) + " cannot be set through a cluster peer; "
	for _, s := range settings {
		if within(key, s.key) {
			return refusal + useSetting(s.setting)
		}
	}
	for _, section := range fromFile {
		if within(key, section) {
			return refusal + "stop the peer and run the same 'ipfs config' command with IPFS_PATH set to its repository" +
				" (ipfs/ in the data directory, or the setting ipfs.repo)"
		}
	}
	return refusal + "no setting replaces it ('cluster-service config show' lists the settings)"
}
