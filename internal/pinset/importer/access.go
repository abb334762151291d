package importer

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

// AllowOpenUsage is the usage of the flag for Options.AllowOpen.
const AllowOpenUsage = "go on although this cluster is public, or asks for no credentials, where the saved one was closed"

var howToClose = map[string]string{
	managed.ClosedByUsers:       "it required credentials: add a user with 'cluster-ctl config set --file FILE http.users.NAME', or set http.users on every peer",
	managed.ClosedByGatewayAuth: "its gateway required credentials: that of a private peer does once it has a user; on others, set ipfs.gateway_auth to true and restart",
	managed.ClosedByPrivacy:     "it was private: set ipfs.public to false on every peer, and restart",
}

// checkAccess fails unless the cluster is as closed as the saved one. now is nil from a peer of an earlier release.
func (i *Importer) checkAccess(now managed.Closure) error {
	if i.AllowOpen || len(i.closed) == 0 {
		return nil
	}
	keys := slices.Sorted(maps.Keys(i.closed))
	if now == nil {
		return api.Errorf(api.CodeUnsupported, "the cluster of the %s was closed by %s, and this peer's release does not tell whether its own is; "+
			"use an upgraded peer, or add --allow-open", i.source(), strings.Join(keys, ", "))
	}
	var open []string
	for _, key := range keys {
		if now[key] != managed.AllPeers && now[key] != i.closed[key] {
			open = append(open, cmp.Or(howToClose[key], "it had the setting "+key+", which this release does not know"))
		}
	}
	if len(open) == 0 {
		return nil
	}
	return api.Errorf(api.CodeConflict, "this cluster would expose what the cluster of the %s did not; %s. "+
		"To open the content on purpose, add --allow-open", i.source(), strings.Join(open, "; "))
}
