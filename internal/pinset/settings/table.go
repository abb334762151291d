package settings

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// UsersKey is the setting with the passwords.
const UsersKey = "http.users"

// gatewayURLsKey is the one list whose order matters: the dashboard links to the first URL.
const gatewayURLsKey = "ipfs.gateway_urls"

// row makes a setting of package config cluster-wide. That package parses and validates its values.
type row struct {
	key string
	// assign copies the setting. It is nil for a list that is read only through Combined.List.
	assign func(to, from *config.Config)
	// needs names a setting that a peer takes from the cluster only together with this one.
	needs string
	// approach, if not nil, comes as close to a value as the peer's own settings allow, if these conflict with it.
	approach func(to *config.Config)
	// public marks a list of outside nodes or services, which only a public peer takes from the cluster.
	public bool
}

var table = []row{
	{key: "replication.min", needs: "replication.max", assign: func(to, from *config.Config) { to.ReplicationMin = from.ReplicationMin },
		approach: func(to *config.Config) { to.ReplicationMin = to.ReplicationMax }},
	{key: "replication.max", needs: "replication.min", assign: func(to, from *config.Config) { to.ReplicationMax = from.ReplicationMax }},
	{key: UsersKey, assign: func(to, from *config.Config) { to.Users = from.Users }},
	{key: "restapi.origins", assign: func(to, from *config.Config) { to.RESTOrigins = from.RESTOrigins }},
	{key: "pinsvc.origins", assign: func(to, from *config.Config) { to.PinsvcOrigins = from.PinsvcOrigins }},
	{key: "ipfsproxy.origins", assign: func(to, from *config.Config) { to.ProxyOrigins = from.ProxyOrigins }},
	{key: gatewayURLsKey, assign: func(to, from *config.Config) { to.GatewayURLs = from.GatewayURLs }},
	{key: "ipfs.bootstrap", public: true, assign: func(to, from *config.Config) { to.IPFSBootstrap = from.IPFSBootstrap }},
	{key: "ipfs.delegated_routers", public: true, assign: func(to, from *config.Config) { to.IPFSDelegatedRouters = from.IPFSDelegatedRouters }},
	{key: "repair.bytes_per_second", assign: func(to, from *config.Config) { to.RepairBytes = from.RepairBytes }},
	{key: "repair.pins_per_second", assign: func(to, from *config.Config) { to.RepairRate = from.RepairRate }},
	{key: "repair.below_min_grace", needs: "repair.below_max_grace", assign: func(to, from *config.Config) { to.BelowMinGrace = from.BelowMinGrace }},
	{key: "repair.below_max_grace", needs: "repair.below_min_grace", assign: func(to, from *config.Config) { to.BelowMaxGrace = from.BelowMaxGrace }},
}

// rowsFor returns the settings that a peer can take from the cluster.
func rowsFor(own config.Config) []row {
	return slices.DeleteFunc(slices.Clone(table), func(r row) bool { return r.public && (!own.IPFSPublic || own.IPFSNode != "") })
}

func isPublic(key string) bool {
	return slices.ContainsFunc(table, func(r row) bool { return r.key == key && r.public })
}

func isOrigins(key string) bool { return strings.HasSuffix(key, ".origins") }

// keysOf returns the keys that a namespace can have, or the cluster if it is empty.
func keysOf(namespace string) (keys []string) {
	for _, r := range table {
		if namespace == "" || isOrigins(r.key) {
			keys = append(keys, r.key)
		}
	}
	return keys
}

// Values has the text of settings by key, as in environment variables.
type Values map[string]string

// parse returns the defaults with the values. It skips the keys of later releases.
func (v Values) parse() (config.Config, error) {
	known := map[string]string{"peername": "any"}
	for _, r := range table {
		if text, set := v[r.key]; set {
			known[r.key] = text
		}
	}
	loaded, err := config.Load("", func(string) (string, bool) { return "", false }, known)
	return loaded.Config, err
}

func linesOf(c config.Config) map[string]config.Line {
	lines := map[string]config.Line{}
	for _, line := range (config.Effective{Config: c}).Lines() {
		lines[line.Key] = line
	}
	return lines
}

// shown returns a value without secrets, in one form for all spellings.
func shown(line config.Line) string {
	var items []string
	switch value := line.Value.(type) {
	case map[string]string:
		items = slices.Collect(maps.Keys(value))
	case []string:
		for _, item := range value {
			if line.Key != "ipfs.delegated_routers" { // a valid router's URL cannot contain a secret
				item = syntax.RedactURL(item)
			}
			items = append(items, item)
		}
	default:
		return fmt.Sprint(value)
	}
	if line.Key != gatewayURLsKey {
		slices.Sort(items)
	}
	return strings.Join(slices.Compact(items), ",")
}

// parsedValues has the cluster's values in both forms in which a peer uses them.
type parsedValues struct {
	config config.Config
	lines  map[string]config.Line
}

func parseValues(values Values) (parsedValues, error) {
	c, err := values.parse()
	return parsedValues{c, linesOf(c)}, err
}
