package api

import (
	"encoding/json"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

// IPFSID is the identity of a peer's IPFS node.
type IPFSID struct {
	ID        peer.ID               `json:"id,omitempty"`
	Addresses []multiaddr.Multiaddr `json:"addresses"`
	Error     string                `json:"error"`
}

// ID describes a peer: its identity, its state and the peers it knows.
type ID struct {
	ID                    peer.ID               `json:"id,omitempty"`
	Addresses             []multiaddr.Multiaddr `json:"addresses"` // cluster addresses, each ending in /p2p/<id>
	ClusterPeers          []peer.ID             `json:"cluster_peers"`
	ClusterPeersAddresses []multiaddr.Multiaddr `json:"cluster_peers_addresses"`
	Version               string                `json:"version"`
	Commit                string                `json:"commit"`
	RPCProtocolVersion    string                `json:"rpc_protocol_version"`
	Error                 string                `json:"error"` // why the peer could not be queried
	IPFS                  IPFSID                `json:"ipfs"`
	PeerName              string                `json:"peername"`
	// The remaining fields do not exist in IPFS Cluster.
	Role  string    `json:"role,omitempty"`  // leader, voter or learner
	State PeerState `json:"state,omitempty"` // health as seen by the leader: up, suspect, down, node_down or unknown
	Lag   *Lag      `json:"lag,omitempty"`   // how far the peer is behind the leader; nil if unknown
	// Term is the peer's current Raft term, which every election increases.
	Term uint64 `json:"raft_term,omitempty"`
	// LeaderChanges counts the times the peer has found a leader since it started,
	// including the same leader after a loss of contact.
	LeaderChanges uint64 `json:"leader_changes,omitempty"`
	// ClusterVersion is the cluster's command version, as far as the peer has applied the log; absent from older releases.
	ClusterVersion uint32 `json:"cluster_version,omitempty"`
	// Wish is the role requested by an operator; absent means auto.
	Wish Role `json:"role_wish,omitempty"`
	// Reachable lists the other members that the peer is currently in contact with; nil if not reported.
	Reachable []peer.ID `json:"reachable_peers,omitzero"`
	// FreeBytes is the space available for new replicas; nil if unknown.
	FreeBytes *uint64 `json:"free_bytes,omitempty"`
	// RepoBytes is the size of the IPFS repository, as last reported to the leader; nil if unknown.
	RepoBytes *uint64 `json:"repo_bytes,omitempty"`
	// PinQueue is the number of pins queued or in progress: now if the peer answers, or else as last reported; nil if unknown.
	PinQueue *uint64 `json:"pin_queue,omitempty"`
	// UptimeSeconds is the time since the peer's process started; nil if not reported.
	UptimeSeconds *float64 `json:"uptime_seconds,omitempty"`
	// LatencySeconds is the round-trip time from the queried peer to this peer; nil for the queried
	// peer itself.
	LatencySeconds *float64 `json:"latency_seconds,omitempty"`
	// ClockSkewSeconds is how far the peer's clock is ahead of the leader's; nil if unknown.
	ClockSkewSeconds *float64 `json:"clock_skew_seconds,omitempty"`
	// Tags are the tags from the peer's settings.
	Tags map[string]string `json:"tags,omitempty"`
	// DrainPinsLeft is the number of pins still on a draining peer; nil if the peer is not draining.
	DrainPinsLeft *uint64 `json:"drain_pins_left,omitempty"`
	// MaintenanceUntil is when the peer's maintenance window expires; nil if it is not in maintenance.
	MaintenanceUntil *time.Time `json:"maintenance_until,omitempty"`
	// HeardSeconds is the time since the leader last heard from the peer, as far as the queried peer
	// knows; nil unless the state is unknown.
	HeardSeconds *float64 `json:"heard_seconds_ago,omitempty"`
	// Sick says why the peer is avoided although it is running; absent unless it is sick.
	Sick *Sickness `json:"sick,omitempty"`
	// Alerts are the names of the peer's active alerts.
	Alerts []string `json:"alerts,omitempty"`
}

// Lag is how far a peer was behind the leader at its last report.
type Lag struct {
	Entries uint64 `json:"entries"` // log entries not yet applied to the peer's pinset
	// SilentSeconds is the time since the leader last heard from the peer.
	SilentSeconds float64 `json:"silent_seconds"`
}

// UnmarshalJSON decodes an ID, parsing addresses as multiaddrs.
func (i *ID) UnmarshalJSON(data []byte) error {
	type plain ID
	aux := struct {
		*plain
		Addresses             []string `json:"addresses"`
		ClusterPeersAddresses []string `json:"cluster_peers_addresses"`
	}{plain: (*plain)(i)}
	if err := json.Unmarshal(data, &aux); err != nil {
		return err
	}
	var err error
	if i.Addresses, err = parseAddrs(aux.Addresses); err != nil {
		return err
	}
	i.ClusterPeersAddresses, err = parseAddrs(aux.ClusterPeersAddresses)
	return err
}

// UnmarshalJSON decodes an IPFSID, parsing addresses as multiaddrs.
func (i *IPFSID) UnmarshalJSON(data []byte) error {
	type plain IPFSID
	aux := struct {
		*plain
		Addresses []string `json:"addresses"`
	}{plain: (*plain)(i)}
	if err := json.Unmarshal(data, &aux); err != nil {
		return err
	}
	addrs, err := parseAddrs(aux.Addresses)
	i.Addresses = addrs
	return err
}

// Version is the response of GET /version.
type Version struct {
	Version string `json:"version"`
	Commit  string `json:"commit,omitempty"`
}

// PeerState is a peer's health according to the leader's failure detector.
type PeerState string

// Peer states. Only a peer that is up is allocated new replicas.
const (
	PeerUp      PeerState = "up"
	PeerSuspect PeerState = "suspect" // some reports are missing, or the IPFS node is not working
	PeerDown    PeerState = "down"    // no report within the timeout
	PeerUnknown PeerState = "unknown" // no recent update from a leader; never sent to other peers
	// PeerNodeDown means that the peer is running, but its external IPFS node has not responded within
	// the timeout.
	PeerNodeDown PeerState = "node_down"
)

// Lost reports whether the peer's replicas are unavailable, so that its pins need new holders.
func (s PeerState) Lost() bool { return s == PeerDown || s == PeerNodeDown }
