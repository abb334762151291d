package managed

import "github.com/holdfast-ipfs/holdfast/api"

// ClosedAccessKind is the kind of the cluster-wide records that are named after a setting which closed access to
// a cluster. A content backup has one for each. A restore by release 0.6 has stored those that its cluster left open.
const ClosedAccessKind = "closed_access"

// The settings that close access.
const (
	ClosedByUsers       = "http.users"
	ClosedByPrivacy     = "ipfs.public"
	ClosedByGatewayAuth = "ipfs.gateway_auth"
)

// ClosedBy returns the sorted settings by which r closes access.
func ClosedBy(r api.Restrictions) (keys []string) {
	if r.Credentials {
		keys = append(keys, ClosedByUsers)
	}
	if r.GatewayAuth {
		keys = append(keys, ClosedByGatewayAuth)
	}
	if r.Private {
		keys = append(keys, ClosedByPrivacy)
	}
	return keys
}

// Exposure says what a peer exposes that leaves one of these settings open although other has closed it.
func Exposure(key, other string) (detail, remedy string) {
	switch key {
	case ClosedByPrivacy:
		return "this peer serves the cluster's content to the public IPFS network, although " + other + " is private",
			"Set ipfs.public to false here and restart, or set ipfs.allow_mixed if that is intended."
	case ClosedByGatewayAuth:
		return "this peer's gateway serves the cluster's content to anyone, although that of " + other + " requires credentials",
			"Set ipfs.gateway_auth to true here and restart, or to false if that is intended."
	}
	return "everyone who reaches this peer's APIs is an administrator, although " + other + " requires credentials",
		"Add a user with 'cluster-ctl config set --file FILE http.users.NAME', or run 'cluster-ctl config unset http.users' if that is intended."
}
