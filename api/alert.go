package api

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
)

// Alert is a problem that needs an operator's attention. It disappears when its cause does. The
// fields up to TriggeredAt exist for compatibility with IPFS Cluster, whose alerts are expired metrics.
type Alert struct {
	Name          string    `json:"name"` // kind of alert, such as ping or disk_low
	Peer          peer.ID   `json:"peer"`
	Value         string    `json:"value"`         // always empty
	Expire        int64     `json:"expire"`        // when the alert began, in Unix nanoseconds
	Valid         bool      `json:"valid"`         // always false
	Weight        int64     `json:"weight"`        // always 0
	Partitionable bool      `json:"partitionable"` // always false
	ReceivedAt    int64     `json:"received_at"`   // when the peer last reported, in Unix nanoseconds; 0 if never
	TriggeredAt   time.Time `json:"triggered_at"`  // when the alert began
	// The remaining fields do not exist in IPFS Cluster.
	PeerName string     `json:"peername,omitempty"`  // name of the peer
	Message  string     `json:"message"`             // description of the problem and how to fix it
	LastGood *time.Time `json:"last_good,omitempty"` // time of the last successful backup, in backup alerts; nil if there was none
	Subject  string     `json:"subject,omitempty"`   // CID or file concerned, if a peer can have several alerts of this kind
	// Tenant marks an alert that only namespaces other than the default one cause. The cluster stays healthy.
	Tenant bool `json:"tenant,omitempty"`

	Cause  AlertCause `json:"cause,omitempty"`  // which of several causes applies, in the alerts ping and ipfs
	Count  uint64     `json:"count,omitempty"`  // how many pins, blocks or other things are affected, if they are counted
	Cids   CidList    `json:"cids,omitempty"`   // the CIDs concerned, or the first few
	Detail string     `json:"detail,omitempty"` // the message without the remedy
	Remedy string     `json:"remedy,omitempty"` // what the operator should do
}

// AlertCause tells apart the causes of one kind of alert. That of a ping alert is an Absence. Values may be
// added but never renamed.
type AlertCause string

// Causes of the ipfs alert.
const (
	CauseNodeNotOpen     AlertCause = "not_open"    // the node is starting or stopping
	CauseNodeUnreachable AlertCause = "unreachable" // an external node does not respond
	CauseNodeFailed      AlertCause = "failed"      // any other failure
)

// AlertRecord is an active or past alert in a peer's alert history.
type AlertRecord struct {
	Alert
	EndedAt *time.Time `json:"ended_at"` // when the alert ended; null while it is active
}

// RaisedByLeader reports whether the named alert concerns the cluster rather than one peer, and so
// is raised by the current leader.
func RaisedByLeader(name string) bool { return catalog.Of(name).Leader }

// Condition is a current problem that a peer has detected locally. A PeerReport lists only the
// conditions that hold when it is sent.
type Condition struct {
	Name    string // name of the corresponding alert
	Subject string `json:",omitempty"` // distinguishes conditions with the same name; empty if there is at most one
	Message string // description of the problem and how to fix it
	// Since is when the condition began. The component that reports a condition may leave it zero; the
	// cluster then fills it in.
	Since time.Time
	// The remaining fields are as in Alert. Older versions neither set nor relay those after Tenant.
	Tenant bool       `json:",omitempty"`
	Cause  AlertCause `json:",omitempty"`
	Count  uint64     `json:",omitempty"`
	Cids   CidList    `json:",omitempty"`
	Detail string     `json:",omitempty"`
	Remedy string     `json:",omitempty"`
}

// SubjectTenants is the subject of the alerts stuck and follow if they are about tenants; see Alert.Tenant.
const SubjectTenants = "tenants"

// Alert names. docs/operations/monitoring.md explains how to respond to each.
const (
	AlertPing        = "ping"          // the peer is down
	AlertIPFS        = "ipfs"          // the peer's IPFS node is not working
	AlertBackup      = "backup"        // the peer's pinset backups are failing
	AlertStarting    = "starting"      // the peer is still starting
	AlertNoLeader    = "no_leader"     // the peer knows no leader or has lost contact with it
	AlertNotMember   = "not_member"    // the peer was removed from the cluster
	AlertTwin        = "twin"          // duplicate identity: another process runs with the peer's key
	AlertFolder      = "folder"        // the data directory is not writable or its disk is full
	AlertDiskFull    = "disk_full"     // the IPFS node has no free space
	AlertDiskLow     = "disk_low"      // the IPFS node is low on free space
	AlertDisk        = "disk"          // a disk in ipfs.disks is missing, has failed or needs attention
	AlertClock       = "clock"         // the peer's clock differs from the other peers' clocks
	AlertExpiryWaits = "expiry_waits"  // pin expiry is suspended because the leader cannot trust its clock
	AlertReplicas    = "replicas"      // pins are under-replicated for lack of eligible peers
	AlertPlacement   = "placement"     // pins are on peers that violate their placement constraints
	AlertLastCopy    = "last_copy"     // no live peer has a complete copy of some pins
	AlertStuck       = "stuck"         // some pins have no complete copy and cannot be fetched
	AlertMaintenance = "maintenance"   // a maintenance window was left on, or expired while its peer was still down
	AlertIsolated    = "node_isolated" // the IPFS node cannot reach any other peer's node
	AlertDamage      = "damage"        // blocks on the peer's disk are corrupt
	AlertRead        = "read"          // the peer's disk has read errors
	AlertGC          = "gc"            // garbage collection is failing
	AlertMount       = "mount"         // the FUSE mounts failed
	AlertPinset      = "pinset"        // the local pinset was corrupt and has been rebuilt
	AlertDiverged    = "diverged"      // the pinset differs from other peers', or did and was saved to a file
	AlertSnapshot    = "snapshot"      // a Raft snapshot is corrupt
	AlertElections   = "elections"     // the leader changes often
	AlertUnpins      = "unpins"        // a user's unpins exceeded the mass-unpin limit and are refused until confirmed

	AlertExposed       = "exposed"         // the peer serves anyone, while other peers restrict access
	AlertLink          = "link"            // the peer cannot reach another peer that is up
	AlertNoPublicPeers = "no_public_peers" // a public peer's IPFS node has no connection outside the cluster

	AlertPublicUnreachable = "public_unreachable" // outside nodes cannot dial a public peer's IPFS node directly
	AlertUnannounced       = "unannounced"        // most of a public peer's content is not announced to the public DHT

	AlertSick        = "sick"          // the peer is up, but its disk, links or log are far slower than the others'
	AlertSpread      = "spread"        // the voters or pins, as the subject says, depend on one zone although they need not
	AlertTooFewPeers = "too_few_peers" // the cluster has fewer peers than the default minimum of replicas

	AlertContentBackup = "content_backup" // a scheduled content backup failed, missed pins or is overdue

	AlertScrubLate = "scrub_late" // the peer's scrub has not ended within scrub.interval of being due

	AlertSettingsDiffer = "settings_differ" // peers have different values of the setting in the subject

	AlertPasswordsDiffer = "passwords_differ" // peers accept different passwords

	AlertConnections  = "connections" // an HTTP API has reached its connection limit
	AlertCertificate  = "certificate" // the TLS certificate expires soon, or its new files are unusable
	AlertSettings     = "settings"    // the settings could not be reloaded
	AlertPinsLost     = "lost"        // the peer has lost blocks of its pins
	AlertPinsUnmended = "unmended"    // the peer has lost blocks that no other peer can supply
	AlertFollow       = "follow"      // a followed name has been failing for a long time
	AlertName         = "name"        // an owned name cannot be renewed
	AlertDerivedKey   = "derived_key" // a published pinset has a key that join tokens reveal
	AlertUnproven     = "unproven"    // another peer failed a storage proof
	AlertPinsUnusable = "unusable"    // the peer is allocated content that can never be pinned
)
