package api

import (
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Alert is something that an operator should look at now. The first fields are
// those of the incumbent's alerts, which are metrics that have expired; here an
// alert is gone when its cause is.
type Alert struct {
	Name          string    `json:"name"` // what kind of alert: ping and the others
	Peer          peer.ID   `json:"peer"`
	Value         string    `json:"value"`         // always empty
	Expire        int64     `json:"expire"`        // when it began, in Unix nanoseconds
	Valid         bool      `json:"valid"`         // always false
	Weight        int64     `json:"weight"`        // always 0
	Partitionable bool      `json:"partitionable"` // always false
	ReceivedAt    int64     `json:"received_at"`   // when the peer last reported, in Unix nanoseconds; 0: never
	TriggeredAt   time.Time `json:"triggered_at"`  // when it began
	// What the incumbent does not tell.
	PeerName string     `json:"peername,omitempty"`  // name of the peer
	Message  string     `json:"message"`             // what is wrong, and what to do
	LastGood *time.Time `json:"last_good,omitempty"` // of backups; nil: there was none
	Subject  string     `json:"subject,omitempty"`   // what it is about, where a peer can have several of one name: a CID, a file
}

// AlertRecord is an alert that a peer has seen, be it over or not.
type AlertRecord struct {
	Alert
	EndedAt *time.Time `json:"ended_at"` // null: it is not over
}

// RaisedByLeader says whether alerts of a name are about the cluster: whoever leads
// raises them.
func RaisedByLeader(name string) bool {
	return slices.Contains([]string{AlertExpiryWaits, AlertReplicas, AlertPlacement, AlertLastCopy, AlertStuck, AlertElections, AlertUnpins}, name)
}

// Condition is something that is wrong with a peer now, and that the peer knows
// by itself. Its reports carry what is wrong at that moment; when its cause is
// gone, it is no longer among them.
type Condition struct {
	Name    string // of the alert
	Subject string `json:",omitempty"` // tells conditions of one name apart; "": there is one at most
	Message string // what is wrong, and what to do
	// Since is when it began. The peer's use cases set it where it is zero: a
	// part that tells of a condition need not remember that.
	Since time.Time
}

// Doubt is a copy that a peer says it has, and could not show.
type Doubt struct {
	Peer  peer.ID
	Cid   Cid
	Since time.Time // of the first question that it failed
}

// Subject names a doubt in the conditions of who has asked.
func (d Doubt) Subject() string { return d.Peer.String() + " " + d.Cid.String() }

// ParseDoubt reads what Subject wrote. Errors: invalid.
func ParseDoubt(subject string) (Doubt, error) {
	who, what, _ := strings.Cut(subject, " ")
	id, err := peer.Decode(who)
	if err != nil {
		return Doubt{}, Errorf(CodeInvalid, "%q names no peer: %w", subject, err)
	}
	c, err := DecodeCid(what)
	return Doubt{Peer: id, Cid: c}, err
}

// The names of alerts. docs/deployment.md says of each what to do.
const (
	AlertPing        = "ping"          // the peer is down
	AlertIPFS        = "ipfs"          // its IPFS node cannot work
	AlertBackup      = "backup"        // its backups of the pinset fail
	AlertStarting    = "starting"      // it has not started yet
	AlertNoLeader    = "no_leader"     // it knows no leader, or hears nothing of the one that it knows
	AlertNotMember   = "not_member"    // it was removed from its cluster
	AlertTwin        = "twin"          // another process runs with its key
	AlertFolder      = "folder"        // its folder cannot be written, or the disk below is full
	AlertDiskFull    = "disk_full"     // its IPFS node has no space left
	AlertDiskLow     = "disk_low"      // soon it will have none
	AlertClock       = "clock"         // its clock differs from those of the others
	AlertExpiryWaits = "expiry_waits"  // it leads, and does not know what time it is
	AlertReplicas    = "replicas"      // it leads, and pins have too few copies for want of peers
	AlertPlacement   = "placement"     // it leads, and pins are on peers that they do not want
	AlertLastCopy    = "last_copy"     // it leads, and no live peer has some pins whole
	AlertStuck       = "stuck"         // it leads, and some pins have no complete copy and cannot be fetched
	AlertMaintenance = "maintenance"   // it leads, and a maintenance may have been forgotten
	AlertIsolated    = "node_isolated" // its IPFS node reaches that of no other peer
	AlertDamage      = "damage"        // blocks on its disk are damaged
	AlertRead        = "read"          // its disk cannot be read
	AlertGC          = "gc"            // its garbage is not collected
	AlertMount       = "mount"         // its content cannot be mounted
	AlertPinset      = "pinset"        // its pinset was damaged, and was made anew
	AlertDiverged    = "diverged"      // its pinset differs from other peers', or did and was saved to a file
	AlertSnapshot    = "snapshot"      // a snapshot of its log is damaged
	AlertElections   = "elections"     // it leads, and the leader changes often
	AlertUnpins      = "unpins"        // it leads, and so many pins were unpinned that further ones are refused

	AlertNoPublicPeers = "no_public_peers" // it is public, and its IPFS node has no connection outside the cluster

	AlertConnections  = "connections" // an API has no room for further clients
	AlertCertificate  = "certificate" // the TLS certificate ends soon, or its new files cannot be used
	AlertSettings     = "settings"    // the settings could not be reloaded
	AlertPinsLost     = "lost"        // it has lost some of what it had pinned
	AlertPinsUnmended = "unmended"    // it has lost some, and no other peer has it
	AlertUnproven     = "unproven"    // another peer could not show what it calls pinned
	AlertPinsUnusable = "unusable"    // it is asked to pin what cannot be pinned
)
