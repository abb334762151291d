package api

import "github.com/libp2p/go-libp2p/core/peer"

// ConnectGraph describes the connections between peers and between their IPFS nodes. Map keys are
// peer IDs. A peer that did not respond has a name but no links.
type ConnectGraph struct {
	ClusterID    string               `json:"cluster_id"`          // ID of the queried peer
	PeerNames    map[string]string    `json:"id_to_peername"`      // name of each peer
	NodeLinks    map[string][]peer.ID `json:"ipfs_links"`          // for each peer's IPFS node, the nodes it is connected to
	PeerLinks    map[string][]peer.ID `json:"cluster_links"`       // for each peer, the peers it is connected to
	Trusted      map[string]bool      `json:"cluster_trust_links"` // true for every peer, since all members are trusted
	NodesOfPeers map[string]peer.ID   `json:"cluster_to_ipfs"`     // ID of each peer's IPFS node
}

// Metric is one measurement of a peer. The names are those of IPFS Cluster: freespace, reposize,
// pinqueue, numpin, ping, and tag:KEY for each tag.
type Metric struct {
	Name          string  `json:"name"`
	Peer          peer.ID `json:"peer"`
	Value         string  `json:"value"`         // a number, a string or JSON, encoded as a string
	Expire        int64   `json:"expire"`        // when the metric expires, in Unix nanoseconds
	Valid         bool    `json:"valid"`         // always true; invalid metrics are omitted
	Weight        int64   `json:"weight"`        // how good the value is for placing pins; larger is better
	Partitionable bool    `json:"partitionable"` // true for tags
	ReceivedAt    int64   `json:"received_at"`   // when the peer reported it, in Unix nanoseconds
}

// Bandwidth is the traffic of one protocol since the peer started.
type Bandwidth struct {
	TotalIn  int64   `json:"total_in"`  // bytes
	TotalOut int64   `json:"total_out"` // bytes
	RateIn   float64 `json:"rate_in"`   // current rate in bytes per second
	RateOut  float64 `json:"rate_out"`  // current rate in bytes per second
}
