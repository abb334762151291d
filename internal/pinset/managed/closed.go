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

// Closure has the settings that close access to a cluster, each with the peers on which it does.
type Closure map[string]Peers

// Peers says how many members of a cluster have a setting.
type Peers string

// The values of Peers.
const (
	AllPeers  Peers = "all"
	SomePeers Peers = "some"
)

// ClosedAccess is the value of a record of ClosedAccessKind. That of release 0.6 is empty, and counts as AllPeers.
type ClosedAccess struct {
	Peers Peers `json:"peers,omitempty"`
}

// ClosureOf returns the closure of a cluster whose members have these restrictions. It is not nil.
func ClosureOf(members ...api.Restrictions) Closure {
	counts, closure := map[string]int{}, Closure{}
	for _, r := range members {
		for key, closed := range map[string]bool{ClosedByUsers: r.Credentials, ClosedByGatewayAuth: r.GatewayAuth, ClosedByPrivacy: r.Private} {
			if !closed {
				continue
			}
			closure[key] = SomePeers
			if counts[key]++; counts[key] == len(members) {
				closure[key] = AllPeers
			}
		}
	}
	return closure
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
