package api

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Explanation describes where a pin is placed, why, and what the cluster is doing about it.
type Explanation struct {
	Pin     Pin          `json:"pin"`
	Summary string       `json:"summary"` // overall state of the pin
	Peers   []PeerReason `json:"peers"`   // the holders, then the other peers in the order they would be chosen
	// Former lists up to 4 former holders, most recent first. It covers only changes that the queried
	// peer has seen since it started.
	Former []FormerHolder `json:"former,omitempty"`
	// OtherNamespaces lists the other namespaces that pin the CID. Only administrators get it.
	OtherNamespaces []string `json:"other_namespaces,omitempty"`
}

// FormerHolder is a peer that used to hold a pin.
type FormerHolder struct {
	Peer     peer.ID   `json:"peer"`
	PeerName string    `json:"peername,omitempty"`
	Until    time.Time `json:"until"`
	// Reason is why the pin was moved off the peer, as in Repair. It is absent if the peer was down or
	// violated a placement constraint, if the pin was over-replicated, or if a user requested the change.
	Reason RepairReason `json:"reason,omitempty"`
}

// PeerReason is the part of an Explanation that concerns one peer.
type PeerReason struct {
	Peer      peer.ID           `json:"peer"`
	PeerName  string            `json:"peername"`
	Tags      map[string]string `json:"tags,omitempty"`
	Allocated bool              `json:"allocated"` // whether the pin is allocated to the peer
	Chosen    bool              `json:"chosen"`    // whether the peer would be chosen if the pin were allocated now
	Why       string            `json:"why"`       // why the peer would or would not be chosen
	// Score ranks the peer by its free space, its utilization and the CID; the best peer has 100. Among
	// peers that spread the replicas equally well, the highest score wins. A peer with 0 can take no pins.
	Score  int          `json:"score"`
	Does   string       `json:"does"` // what the peer is doing about the pin, and when it will retry
	Status PinInfoShort `json:"status"`
}
