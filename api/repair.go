package api

import "github.com/libp2p/go-libp2p/core/peer"

// Repair is the progress of the leader's work to give every pin the right number of replicas on the
// right peers. Counters start when the leader's process does.
type Repair struct {
	Leader     peer.ID `json:"leader,omitempty"`
	LeaderName string  `json:"leader_name"`
	// Sources lists the reasons for moving replicas, in a fixed order. They share one rate limit, and
	// the pin with the fewest live copies goes first.
	Sources []RepairSource `json:"sources"`
	// QueuedPins is the number of replicas allocated but not yet fetched.
	QueuedPins uint64 `json:"queued_pins"`
	// PinsPerSecond is the rate limit for moves, in pins.
	PinsPerSecond  uint64 `json:"pins_per_second"`
	BytesPerSecond uint64 `json:"bytes_per_second"` // rate limit in bytes; 0 means no limit
	// Zones is as in Verdict.
	Zones []ZoneLoss `json:"zones,omitempty"`
}

// RepairReason is a reason for moving replicas.
type RepairReason string

// Repair reasons, most urgent first.
const (
	RepairLost    RepairReason = "lost"    // a holder is down or was removed
	RepairShort   RepairReason = "short"   // the pin is under-replicated
	RepairDoubt   RepairReason = "doubt"   // a holder failed a storage proof
	RepairDrain   RepairReason = "drain"   // a holder is being drained
	RepairWishes  RepairReason = "wishes"  // a holder violates the pin's placement constraints
	RepairPolicy  RepairReason = "policy"  // a new policy is being applied
	RepairBalance RepairReason = "balance" // a holder is overfull during a rebalance
	RepairSpare   RepairReason = "spare"   // the pin is over-replicated
)

// RepairSource is the progress of the moves for one RepairReason.
type RepairSource struct {
	Reason RepairReason `json:"reason"`
	// PinsLeft is the number of pins waiting; nil if counting them would need a scan of the entire pinset.
	PinsLeft  *uint64 `json:"pins_left,omitempty"`
	BytesLeft *uint64 `json:"bytes_left,omitempty"` // size of the waiting pins, estimated from the mean pin size
	UnderWay  uint64  `json:"under_way"`            // pins being moved now
	// PinsMoved is the number of pins that were given new holders.
	PinsMoved  uint64 `json:"pins_moved"`
	BytesMoved uint64 `json:"bytes_moved"` // bytes that the new holders had to fetch, where known
	Failed     uint64 `json:"failed"`      // failed attempts
	// PinsPerSecond is the rate over the last minute.
	PinsPerSecond  float64 `json:"pins_per_second"`
	BytesPerSecond float64 `json:"bytes_per_second"` // rate over the last minute
	// SecondsLeft is the estimated time remaining at the current rate; nil if nothing is left or
	// nothing is moving.
	SecondsLeft *float64 `json:"seconds_left,omitempty"`
	// BelowMinimum is the number of pins below their minimum that no peer can take. If there are any, the
	// first entry of Blocked is about them.
	BelowMinimum uint64 `json:"below_minimum,omitempty"`
	// Blocked explains why pins are waiting other than for the rate limit, and how to fix it.
	Blocked []string `json:"blocked,omitempty"`
}

// DeclineRequest reports to the leader that a peer cannot hold a replica, because its disk is full
// or the pin exceeds its size limit. The leader then allocates another peer.
type DeclineRequest struct {
	Cid    Cid
	Peer   peer.ID
	Reason string
	Bytes  uint64 `json:",omitempty"` // bytes fetched before the peer stopped, a lower bound on the pin's size; 0 if unknown
}
