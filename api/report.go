package api

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

// PeerReport is the heartbeat that a peer sends to the leader every two seconds.
type PeerReport struct {
	Peer          peer.ID `json:",omitempty"`
	Name          string
	Addresses     []multiaddr.Multiaddr // cluster addresses, each ending in /p2p/<id>
	Version       string
	Commit        string
	IPFS          peer.ID `json:",omitempty"`
	IPFSAddresses []multiaddr.Multiaddr
	FreeBytes     uint64  // space for new replicas: limited by the disk and StorageMax, minus the reserve
	RepoBytes     uint64  // current size of the IPFS repository
	PinMost       uint64  `json:",omitempty"` // size limit per pin in bytes; 0 means no limit
	NoLevels      bool    `json:",omitempty"` // the node is external and cannot hold depth-limited pins
	PinQueue      uint64  // pins queued or in progress
	PinsKnown     *uint64 `json:",omitempty"` // pins allocated to the peer that its pin tracker has seen, in any status; nil from older versions
	Held          *Held   `json:",omitempty"` // totals of pinned content; nil from older versions
	Tags          map[string]string
	NodeError     string    // why the IPFS node is not working; empty if it works
	NodeAway      bool      `json:",omitempty"` // NodeError is due to an external node that is not responding
	Applied       uint64    // last log index applied to the pinset
	Looked        *uint64   `json:",omitempty"` // log index up to which the tracker has examined all pins; nil from older versions
	Wall          time.Time // the peer's wall clock; zero from older versions
	// ClockAgreed reports that Wall is close to the time on which the peers last agreed.
	ClockAgreed bool `json:",omitempty" codec:",omitempty"`
	// NodeCause classifies NodeError. It is empty from older versions.
	NodeCause AlertCause `json:",omitempty"`
	// Backup is the state of the peer's scheduled backups, or nil if they are disabled.
	Backup *BackupReport
	// Conditions lists the peer's other current problems.
	Conditions []Condition `json:",omitempty"`
	// Unpins holds the per-user counts of the guard against mass unpins. It is nil unless the peer is the
	// leader.
	Unpins []UnpinAccount `json:",omitempty"`
	// Doubts lists up to 30 replicas that failed a storage proof, which repair does not count. A former
	// leader reports those of its last term.
	Doubts []Doubt `json:",omitempty"`
	// Stopping marks the last report of a peer that is shutting down.
	Stopping bool `json:",omitempty"`
	// Shutdowns lists the stopped peers that this peer knows of, in case the leader does not. It is nil from
	// older versions, and in a PeerView.
	Shutdowns []Shutdown `json:",omitempty" codec:",omitempty"`
	// Process identifies the reporting process, and Seq numbers its reports, which can arrive out of
	// order. Both are 0 from older versions.
	Process, Seq uint64 `json:",omitempty"`
	// Collecting is how long the current GC run has taken. It is 0 if none is running, and from older versions.
	Collecting time.Duration `json:",omitempty"`
	// Doubled lists peers with a duplicate identity: a process with that ID reported to this peer that
	// it has no leader, while the leader receives reports from the same ID.
	Doubled []peer.ID `json:",omitempty"`
	// Replica holds hashes of the peer's pinset, for detecting divergence. It is nil from older versions.
	Replica *ReplicaReport `json:",omitempty"`
	// Workload holds the peer's replica counts and throughput. It is nil from older versions.
	Workload *Workload `json:",omitempty"`
	// Stalls tells other peers when to ask about this peer's unfinished pins. It is nil from older versions.
	Stalls *Stalls `json:",omitempty" codec:",omitempty"`
	// Restrictions are the peer's limits on access to content. Older versions report none.
	Restrictions Restrictions `json:",omitzero" codec:",omitempty"`
	// NodeKeys lists the first few IPNS keys of the embedded node, in case the peer is removed while it is down.
	NodeKeys []NodeKey `json:",omitempty" codec:",omitempty"`
	// Introduced lists the addresses of outside IPFS nodes to which users have connected the peer's node.
	Introduced []string `json:",omitempty" codec:",omitempty"`
	// Settings holds the values that should be the same on all peers, by key, without secrets. It is nil if
	// the leader has them already, from older versions, and in a PeerView.
	Settings map[string]string `json:",omitempty" codec:",omitempty"`
	// Rotations is how many rotations of the cluster secret the peer has stored.
	Rotations int `json:",omitempty" codec:",omitempty"`
	// Secret identifies the cluster secret that the peer has stored. It is empty from older versions.
	Secret string `json:",omitempty" codec:",omitempty"`
	// SwarmKey is the fingerprint of the key of the embedded node's private swarm, if it has one.
	SwarmKey string `json:",omitempty" codec:",omitempty"`
	// Vitals are what the leader needs to decide whether the peer is sick. They are zero from older versions.
	Vitals Vitals `json:",omitzero" codec:",omitempty"`
	// Public is what the public network sees of the peer's node, without Peer and PeerName. It is nil if the node is
	// private, external or on loopback, and from older versions.
	Public *PublicPeer `json:",omitempty" codec:",omitempty"`
	// Notices lists further conditions that leave the cluster healthy. In Conditions, older versions would count
	// them as problems.
	Notices []Condition `json:",omitempty" codec:",omitempty"`
	// Placing is a hash of the version and the settings by which the peer places new pins. It is 0 unless the peer
	// is the leader, and from older versions.
	Placing uint32 `json:"-" codec:",omitempty"`
	// Has is the version of the leader's view that the peer has, so that the reply can omit what has not
	// changed. It is nil from older versions, and in a PeerView.
	Has *ViewVersion `json:",omitempty"`
}

// Shutdown is the clean shutdown of a peer that is not up again yet.
type Shutdown struct {
	Peer    peer.ID       `json:",omitempty"`
	Process uint64        // the PeerReport.Process that stopped
	Age     time.Duration // how long ago the peer stopped
}

// Stalls counts the fetches of one process that have stopped or resumed.
type Stalls struct {
	Began   uint64 // how often a fetch has failed or stopped receiving blocks
	Resumed uint64 // how often such a pin has then received a new block or become complete
	// Latest names the pins of the last few resumptions, oldest first, for some seconds.
	Latest []Cid `json:",omitempty" codec:",omitempty"`
}

// ViewVersion identifies a state of the leader's view of all peers.
type ViewVersion struct {
	// Epoch is random. It changes with the leader and when a member is removed.
	Epoch uint64
	// Revision increases when the view of a peer changes.
	Revision uint64
}

// BackupReport is the state of a peer's pinset backups.
type BackupReport struct {
	LastGood time.Time // when the latest complete backup was written or confirmed current; zero if never
	Error    string    // why the last attempt failed; empty if it succeeded
	Since    time.Time // time of the first of the consecutive failed attempts
}

// Digest is the leader's view of all peers. It is the response to a PeerReport.
type Digest struct {
	Leader peer.ID    `json:",omitempty"`
	Peers  []PeerView // ordered by ID
	// Version identifies this view. It is zero from older versions.
	Version ViewVersion `json:",omitzero"`
	// Since, unless 0, is the revision in the report's Has. Peers then omits peers that have not changed
	// after it.
	Since uint64 `json:",omitempty"`
	// Shutdowns lists all stopped peers, whatever Since is. It is nil from older versions.
	Shutdowns []Shutdown `json:",omitempty" codec:",omitempty"`
}

// Absence returns the evidence that the peer is down. It is meaningless for a peer that is up.
func (v PeerView) Absence() Absence {
	switch {
	case v.Refuses:
		return AbsenceRefused
	case v.Report.Stopping:
		return AbsenceStopped
	}
	return AbsenceSilent
}

// PeerView is the leader's view of one peer.
type PeerView struct {
	Report PeerReport
	State  PeerState
	Since  time.Time     // when State began
	Silent time.Duration // age of the peer's last report when the leader built this view
	// Skew is how far the peer's clock is ahead of the leader's. It is set only if Report.Wall is.
	Skew time.Duration
	// Refuses reports that the peer is down because its host refuses connections, so its process is not
	// running.
	Refuses bool `json:",omitempty"`
	// Twin is when two processes were last found using the peer's key, or zero if not recently.
	Twin time.Time `json:",omitzero"`
	// Undialable reports that the peer is connected to the leader but accepts no connection at its
	// addresses, as behind NAT.
	Undialable bool `json:",omitempty"`
	// Sick is nil unless the peer is running but sick, which does not change State. It must not be modified.
	Sick *Sickness `json:",omitempty" codec:",omitempty"`
	// Stopped is when the peer shut down cleanly, by the local clock. It is zero once the peer is up again or its
	// next process has failed.
	Stopped time.Time `json:"-" codec:"-"`
}

// ReplicaReport is what a peer reports about its replica of the pinset, so that the
// other peers can compare it with theirs.
type ReplicaReport struct {
	// Format identifies which data is hashed. Digests of different formats are not compared.
	Format uint32
	// Digests holds the current hash of the pinset, followed by a few earlier ones. It is empty while
	// the hash is being computed and while Resyncing is set.
	Digests []PinsetDigest `json:",omitempty"`
	// Resyncing reports that the peer has discarded its log and is waiting for a snapshot.
	Resyncing bool `json:",omitempty"`
}

// PinsetDigest is the hash (Sum) that a pinset had at every Raft log index from First to Last.
type PinsetDigest struct {
	First, Last uint64
	Sum         uint64
}
