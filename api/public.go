package api

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Reachability says whether nodes of the public network can dial a peer's IPFS node. Values may be added.
type Reachability string

// Kinds of reachability.
const (
	ReachabilityDirect       Reachability = "reachable"    // an outside node has dialed it
	ReachabilityRelayed      Reachability = "relayed"      // only through a relay
	ReachabilityNone         Reachability = "unreachable"  // neither directly nor through a relay
	ReachabilityUnknown      Reachability = "unknown"      // not tested yet, or its announced addresses cannot be tested
	ReachabilityDisconnected Reachability = "disconnected" // it has no connection to the public DHT
)

// PublicPeer is what the public network sees of a peer's IPFS node.
type PublicPeer struct {
	Peer         peer.ID      `json:"peer,omitempty"`     // the cluster peer
	PeerName     string       `json:"peername,omitempty"` // name of that peer
	Reachability Reachability `json:"reachability"`       // reachable, relayed, unreachable, unknown or disconnected
	Since        time.Time    `json:"since,omitzero"`     // when that state began, by the peer's clock
	Detail       string       `json:"detail,omitempty"`   // the evidence
	Remedy       string       `json:"remedy,omitempty"`   // what the operator can do; absent if nothing is needed
	// Announcements is absent for the first seconds after a start.
	Announcements *Announcements `json:"announcements,omitempty"`
}

// Announcements counts the CIDs that a peer announces to the public DHT.
type Announcements struct {
	Total uint64 `json:"total"` // CIDs that ipfs.provide selects
	// Current estimates how many of them are announced and not overdue. It is 0 while the peer cannot announce.
	Current uint64 `json:"current"`
}
