package api

import (
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

// Readiness says whether a peer can take writes now. One that cannot may well
// be alive, and answer reads.
type Readiness struct {
	Ready bool `json:"ready"`
	// Stage is what the peer's start is at; "" once it has started.
	Stage   string   `json:"stage,omitempty"`
	Reasons []Reason `json:"reasons"` // why it is not ready; empty when it is
}

// Reason is one cause why a peer cannot take writes.
type Reason struct {
	Name    string    `json:"name"` // of the alert
	Subject string    `json:"subject,omitempty"`
	Message string    `json:"message"` // what is wrong, and what to do
	Since   time.Time `json:"since,omitzero"`
}

// NotReady makes the readiness of a peer that some conditions keep from taking
// writes; a peer without any is ready.
func NotReady(because ...Condition) Readiness {
	out := Readiness{Ready: len(because) == 0, Reasons: []Reason{}}
	for _, c := range because {
		out.Reasons = append(out.Reasons, Reason(c))
	}
	return out
}

// Err is the readiness as an error, nil when the peer is ready: unavailable,
// for another peer may be.
func (r Readiness) Err() error {
	if r.Ready {
		return nil
	}
	var why []string
	for _, reason := range r.Reasons {
		why = append(why, reason.Name+": "+reason.Message)
	}
	return Errorf(CodeUnavailable, "not ready: %s", strings.Join(why, "; "))
}

// StopsWrites says whether a peer with an alert of this name cannot take
// writes. With any other it works on.
func StopsWrites(alert string) bool {
	return slices.Contains([]string{AlertStarting, AlertNoLeader, AlertNotMember, AlertIPFS, AlertFolder}, alert)
}

// Absence is by what it is known that a peer is down.
type Absence string

// The ways to know it.
const (
	AbsenceRefused Absence = "refused" // its machine refuses connections in its place
	AbsenceStopped Absence = "stopped" // it said so, and has not come back
	AbsenceSilent  Absence = "silent"  // no report has come for long
)

// Absence is that of a peer that is down.
func (v PeerView) Absence() Absence {
	switch {
	case v.Refuses:
		return AbsenceRefused
	case v.Report.Stopping:
		return AbsenceStopped
	}
	return AbsenceSilent
}

// Text says for people what is so, and what to do.
func (a Absence) Text() string {
	switch a {
	case AbsenceRefused:
		return "its process has ended, for its machine refuses connections; start it"
	case AbsenceStopped:
		return "it was stopped and has not come back; start it"
	}
	return "the leader does not hear from it; start it, or repair its network"
}

// PeerReport is what a peer tells the leader about itself every two seconds.
type PeerReport struct {
	Peer          peer.ID `json:",omitempty"`
	Name          string
	Addresses     []multiaddr.Multiaddr // of the cluster host, each ends in /p2p/<id>
	Version       string
	Commit        string
	IPFS          peer.ID `json:",omitempty"`
	IPFSAddresses []multiaddr.Multiaddr
	FreeBytes     uint64  // what new replicas may take: disk and StorageMax considered, reserve subtracted
	RepoBytes     uint64  // what the IPFS repository takes now
	PinMost       uint64  `json:",omitempty"` // the bytes of the largest pin that it fetches; 0: any
	NoLevels      bool    `json:",omitempty"` // its IPFS node runs elsewhere, and keeps whole DAGs or single blocks
	PinQueue      uint64  // pins waiting or under way
	PinsKnown     *uint64 `json:",omitempty"` // pins that it knows it shall have, whatever became of them; nil: an earlier version does not tell
	Held          *Held   `json:",omitempty"` // what it has pinned; nil: an earlier version does not tell
	Tags          map[string]string
	NodeError     string    // why the IPFS node cannot work; "": it works
	NodeAway      bool      `json:",omitempty"` // because it runs elsewhere and does not answer
	Applied       uint64    // the last log index in its pinset
	Looked        *uint64   `json:",omitempty"` // the last log index up to which it has looked at all its pins; nil: an earlier version does not tell
	Wall          time.Time // what its clock says; zero: an earlier version does not tell
	// Backup is how the peer's backups by the clock go; nil: it makes none.
	Backup *BackupReport
	// Conditions are what else is wrong with it.
	Conditions []Condition `json:",omitempty"`
	// Unpins is what it has counted as the leader; nil: it does not lead.
	Unpins []UnpinAccount `json:",omitempty"`
	// Doubts are the copies that repair does not count on, at most 30; of a peer that leads no
	// more, those of its last term. nil: there are none.
	Doubts []Doubt `json:",omitempty"`
	// Stopping says that it was told to end, and that this is its last report.
	Stopping bool `json:",omitempty"`
	// Process names the process that reports, and Seq counts its reports: one can overtake
	// another. 0: an earlier version does not tell.
	Process, Seq uint64 `json:",omitempty"`
	// Collecting is for how long the peer has been collecting garbage; 0: it is not, or an
	// earlier version does not tell.
	Collecting time.Duration `json:",omitempty"`
	// Doubled are peers that have told this one that they hear of no leader, while the
	// leader hears them: there are two of each.
	Doubled []peer.ID `json:",omitempty"`
	// Replica has the digests of its pinset; nil: an earlier version does not report them.
	Replica *ReplicaReport `json:",omitempty"`
}

// BackupReport tells how a peer's backups of the pinset go.
type BackupReport struct {
	LastGood time.Time // when the newest whole one was written, or found to be still of now; zero: never
	Error    string    // why the last try failed; "": it did not
	Since    time.Time // of the first of the tries that failed, one after the other
}

// PeerView is a peer as the leader sees it.
type PeerView struct {
	Report PeerReport
	State  PeerState
	Since  time.Time     // when State began
	Silent time.Duration // since its last report, when the leader said so
	// Skew is by how much its clock is ahead of the leader's; told if the report has Wall.
	Skew time.Duration
	// Refuses says that a peer is down because its machine refuses connections in its
	// place: no process is there.
	Refuses bool `json:",omitempty"`
	// Twin is when it was found that two processes run with its key; zero: not lately.
	Twin time.Time `json:",omitzero"`
}

// Digest is the leader's view of all peers, sent back with every report.
type Digest struct {
	Leader peer.ID `json:",omitempty"`
	Peers  []PeerView
}
