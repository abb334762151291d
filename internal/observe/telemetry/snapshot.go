package telemetry

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Snapshot holds a peer's metric values at one moment. Nil parts are omitted.
type Snapshot struct {
	Version    string
	Commit     string
	Raft       *Raft
	Pinset     *Pinset
	Namespaces *Namespaces
	Served     Served
	Events     *Events
	Tracker    *Tracker
	Node       *Node
	Repair     *Repair
	Drain      *Drain
	Moves      *Moves
	Webhooks   *Webhooks
	ReadCache  *ReadCache
	Backup     *Backup
	Workers    []api.Worker
	Alerts     []string // names; duplicates are ignored

	// TenantAlerts is like Alerts, for those that only tenants cause.
	TenantAlerts []string
	// Notices is like Alerts, for those whose cause may be intended.
	Notices []string
}

// Raft is this peer's Raft state.
type Raft struct {
	State              string // one of raftStates
	LeaderKnown        bool
	Term               uint64
	LeaderChanges      uint64
	LastIndex          uint64
	CommitIndex        uint64
	AppliedIndex       uint64
	Waiting            int           // writes waiting to be batched into a log entry
	LastContact        time.Duration // time since the last contact with the leader; negative if there was none
	SnapshotIndex      uint64
	SnapshotBytes      int64
	SnapshotTime       time.Time // zero if there is no snapshot
	LoggedBytes        int64
	SinceSnapshotBytes int64 // logged since the last snapshot
}

// Pinset holds the pinset's counts and size.
type Pinset struct {
	Pins, Everywhere, Local uint64
	DiskBytes               uint64
}

// Namespaces holds totals over all namespaces but the default one.
type Namespaces struct {
	Count, Claims, Pending, Bytes uint64
}

// Tracker holds the state of this peer's own pins.
type Tracker struct {
	TenantPins map[api.TrackerStatus]uint64 // the part of Pins that fails and that only tenants can fix

	Pins             map[api.TrackerStatus]uint64
	Queue            uint64
	Parked           int
	Workers          int
	Pinned, Unpinned uint64
	Failed           map[api.PinReason]uint64
	HeldBytes        uint64 // size of the pinned content
	ScrubbedBlocks   uint64 // read by scrubs
	ScrubbedBytes    uint64
	ScrubLost        uint64    // pins found incomplete
	ScrubProgress    float64   // progress of the current scrub, from 0 to 1
	ScrubEnded       time.Time // end of the last scrub, or zero
}

// Node holds the state of the IPFS node.
type Node struct {
	RepoBytes, FreeBytes *uint64 // nil if unknown
	Connected            int
	Verified             uint64
	Disks                []api.Disk
	Damaged              int
	DamageFound          uint64
	FetchedBlocks        uint64
	FetchedBytes         uint64
	FetchWaited          time.Duration
	GCRuns, GCFailures   uint64
	GCTime               time.Duration
	FreedBlocks          uint64
	FreedBytes           uint64
	Announcing           *Announcing     // nil if disabled or unknown
	Public               *api.PublicPeer // as in api.PeerReport
}

// Announcing is the progress of announcing content to the public network.
type Announcing struct {
	Online                      bool
	Scheduled, Waiting          uint64 // CIDs that are re-announced periodically, and CIDs not announced yet
	Late                        time.Duration
	Announced, FailedToAnnounce uint64
}

// Repair holds the leader's counts of lost peers and replicas, and of its attempts to replace them.
type Repair struct {
	LostPeers     int
	LostReplicas  uint64
	Moved, Failed uint64
}

// Drain counts the peers that are being emptied before removal, their remaining pins, and this
// peer's attempts as leader to move those.
type Drain struct {
	Peers         int
	PinsLeft      uint64
	Moved, Failed uint64
}

// Moves is the state of the operations that move replicas or postpone moves.
type Moves struct {
	InMaintenance  int    // members in maintenance
	Rebalancing    bool   // a rebalance is running
	ToBalance      uint64 // bytes that the rebalance still has to move; 0 except on the leader
	ApplyingPolicy bool   // new defaults are being applied to existing pins
	Reasons        []Reason
	Zones          []api.ZoneLoss // nil except on the leader
}

// Reason counts the pins and bytes that this peer, as leader, reallocated for the reason Name.
type Reason struct {
	Name                 string
	Moved, Failed, Bytes uint64
}
