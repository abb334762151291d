package api

import (
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// RebalanceOrder is an operator's request to even out the disk utilization of the peers.
type RebalanceOrder struct {
	Since  time.Time
	Ended  time.Time // zero while it is running
	Shares []Share   // targets of the overfull peers
}

// Share is the number of pinned bytes that a peer should hold after a rebalance.
type Share struct {
	Peer  peer.ID
	Bytes uint64
}

// Running reports whether the requested operation has started and not ended.
func (r RebalanceOrder) Running() bool { return !r.Since.IsZero() && r.Ended.IsZero() }

// Gives returns the holder that a pin should be moved off, if any holder is overfull. It picks the
// same holder after a leader change and after the pin's new holder has been added.
func (r RebalanceOrder) Gives(id Cid, holders []peer.ID) (from peer.ID, ok bool) {
	if !r.Running() || !id.Defined() {
		return "", false
	}
	var full []peer.ID
	for _, holder := range holders {
		if slices.ContainsFunc(r.Shares, func(s Share) bool { return s.Peer == holder }) {
			full = append(full, holder)
		}
	}
	if len(full) == 0 {
		return "", false
	}
	slices.Sort(full)
	data := id.Bytes()
	return full[int(data[len(data)-1])%len(full)], true
}

// RebalanceRequest queries the utilization of the peers. It can also begin or cancel a rebalance,
// or request a dry run (Plan).
type RebalanceRequest struct {
	Plan   bool `json:",omitempty"`
	Begin  bool `json:",omitempty"`
	Cancel bool `json:",omitempty"`
}

// Rebalance is the utilization of the peers and the progress or plan of a rebalance. Only pinned
// content is counted, not garbage.
type Rebalance struct {
	Running bool       `json:"running"`
	Since   *time.Time `json:"since,omitempty"` // when the last rebalance began; nil if never
	Ended   *time.Time `json:"ended,omitempty"` // when it finished or was cancelled
	// PinsToMove is the number of pins left to move, or the total in a plan; nil if a new leader has
	// not computed it yet.
	PinsToMove  *uint64     `json:"pins_to_move,omitempty"`
	BytesToMove *uint64     `json:"bytes_to_move,omitempty"` // total size of the pins to move
	Peers       []PeerLevel `json:"peers"`                   // fullest first; peers that cannot take replicas are omitted
	// Partly is true if planning ran out of time, so more will move than is shown.
	Partly bool   `json:"partly,omitempty"`
	Note   string `json:"note,omitempty"` // what the rebalance is waiting for, or why nothing moves
}

// PeerLevel is the current and planned utilization of a peer.
type PeerLevel struct {
	Peer          peer.ID `json:"peer,omitempty"`
	PeerName      string  `json:"peername"`
	UsedBytes     uint64  `json:"used_bytes"`
	CapacityBytes uint64  `json:"capacity_bytes"` // used plus free bytes
	// PlannedBytes is the peer's usage after the rebalance; nil unless a plan was requested.
	PlannedBytes *uint64 `json:"planned_bytes,omitempty"`
}
