package api

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Overview summarizes the cluster, across all namespaces. It is built from counters and from the
// peers' reports, which are a few seconds old.
type Overview struct {
	Time   time.Time `json:"time"`   // the peer's clock
	Health Verdict   `json:"health"` // from the reports alone; GET /health/check also contacts the peers
	Alerts []Alert   `json:"alerts"` // newest first
	// Pins is the number of CIDs in the pinset, without shards and the trash. Each counts once, whatever its replicas and namespaces.
	Pins     uint64         `json:"pins"`
	Replicas ReplicaCounts  `json:"replicas"` // sum over the peers, plus the replicas of removed peers
	Capacity Capacity       `json:"capacity"` // sum over the peers that report
	Peers    []PeerOverview `json:"peers"`    // ordered by name
	// Repair is the leader's progress with repairs, drains and rebalancing; absent if the leader has not
	// answered recently. Only administrators get the `blocked` texts, which can name pins.
	Repair  *Repair  `json:"repair,omitempty"`
	History []Sample `json:"history"` // oldest first; the leader's record, or without a leader this peer's
}

// ReplicaCounts counts replicas by status. A pin with three holders counts three times. When the
// pinset is not changing, the other fields add up to Allocated.
type ReplicaCounts struct {
	Allocated uint64 `json:"allocated"` // replicas that the pinset allocates
	Pinned    uint64 `json:"pinned"`    // complete
	Pinning   uint64 `json:"pinning"`   // being fetched
	Queued    uint64 `json:"queued"`    // waiting to be fetched
	Failed    uint64 `json:"failed"`    // the last attempt failed, and will be repeated
	// Unavailable counts the replicas of peers that are down, removed or without a current report.
	Unavailable uint64 `json:"unavailable"`
	// TenantFailed is the part of Failed that only tenants can fix: content that the cluster never had.
	TenantFailed uint64 `json:"tenant_failed,omitempty"`
}

// Capacity is the storage of one or more peers.
type Capacity struct {
	UsedBytes uint64 `json:"used_bytes"` // size of the IPFS repositories, including unpinned blocks
	FreeBytes uint64 `json:"free_bytes"` // space for new replicas; peers that share a disk each count it
	// PinnedBytes is the size of the complete replicas. A block counts once for each replica that has it.
	PinnedBytes uint64 `json:"pinned_bytes"`
}

// TotalBytes returns the used plus the free bytes.
func (c Capacity) TotalBytes() uint64 { return c.UsedBytes + c.FreeBytes }

// Fill returns the used fraction of the total, from 0 to 1.
func (c Capacity) Fill() float64 { return float64(c.UsedBytes) / float64(max(1, c.TotalBytes())) }

// PeerOverview summarizes one member.
type PeerOverview struct {
	ID       peer.ID           `json:"id"`
	Name     string            `json:"peername"`
	State    PeerState         `json:"state"`              // up, suspect, down, node_down or unknown
	Since    time.Time         `json:"since,omitzero"`     // when that state began; absent if unknown
	Role     string            `json:"role"`               // leader, voter or learner
	Version  string            `json:"version"`            // empty if the peer has not reported
	Tags     map[string]string `json:"tags,omitempty"`     // the peer's tags, such as zone
	Capacity *Capacity         `json:"capacity,omitempty"` // absent without a current report of a working node
	Replicas ReplicaCounts     `json:"replicas"`           // the peer's replicas
	// Sick says why the peer is avoided although it is running; absent unless it is sick.
	Sick *Sickness `json:"sick,omitempty"`
	// DrainPinsLeft is the number of pins still on a draining peer; absent if the peer is not draining.
	DrainPinsLeft *uint64 `json:"drain_pins_left,omitempty"`
	// MaintenanceUntil is when the maintenance of the peer or the cluster ends; absent if there is none.
	MaintenanceUntil time.Time `json:"maintenance_until,omitzero"`
}

// Sample is the cluster's size at one time, and its throughput in the interval that ends then.
type Sample struct {
	Time    time.Time `json:"time"`
	Seconds float64   `json:"seconds"` // length of the interval; divide the amounts by it to get rates
	Pins    uint64    `json:"pins"`    // CIDs in the pinset
	// UsedBytes is the size of the members' repositories. A peer that is down counts with its last report.
	UsedBytes uint64 `json:"used_bytes"`
	Throughput
}

// Throughput is the work of one or more peers in some interval.
type Throughput struct {
	ReplicasPinned uint64 `json:"replicas_pinned"` // replicas completed
	BytesIn        uint64 `json:"bytes_in"`        // request bodies that the HTTP APIs received from clients
	BytesOut       uint64 `json:"bytes_out"`       // response bodies that the HTTP APIs and the gateway sent
}

// Workload is the part of a PeerReport that an Overview sums.
type Workload struct {
	Pinned, Pinning, Queued, Failed uint64        // the peer's replicas by status
	Total                           Throughput    // since the process started
	Uptime                          time.Duration // since the first report of the process
	// TenantFailed is as in ReplicaCounts. It is 0 from older versions.
	TenantFailed uint64 `json:",omitempty"`
}

// HistoryRange selects the samples of an Overview.
type HistoryRange string

// History ranges. The zero value means HistoryHour.
const (
	HistoryHour HistoryRange = "hour" // up to 360 samples, one every 10 seconds
	HistoryDay  HistoryRange = "day"  // up to 288 samples, one every 5 minutes
	HistoryNone HistoryRange = "none"
)
