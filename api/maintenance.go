package api

import (
	"fmt"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Span is a time with an end.
type Span struct{ Since, Until time.Time }

// Holds says whether a moment is within it.
func (s Span) Holds(at time.Time) bool { return at.Before(s.Until) }

// How long a maintenance lasts. It always has an end, so that one that is forgotten does
// no harm.
const (
	DefaultMaintenance = time.Hour
	MaxMaintenance     = 7 * 24 * time.Hour
)

// MaintenanceRequest asks which maintenance there is, and may begin or end one.
type MaintenanceRequest struct {
	Peer  peer.ID       `json:",omitempty"` // "": of all peers
	Begin bool          `json:",omitempty"`
	For   time.Duration `json:",omitempty"` // 0: DefaultMaintenance
	End   bool          `json:",omitempty"`
}

// Validate refuses a request that makes no sense.
func (r MaintenanceRequest) Validate() error {
	switch {
	case r.Begin && r.End:
		return Errorf(CodeInvalid, "a maintenance cannot be begun and ended at once")
	case r.For < 0 || r.For > MaxMaintenance:
		return Errorf(CodeInvalid, "a maintenance lasts for some time, at most %d hours, and not for %s; it can be prolonged", MaxMaintenance/time.Hour, r.For)
	case r.For > 0 && r.For < time.Second:
		return Errorf(CodeInvalid, "a maintenance of %s is over at once; give a second at least", r.For)
	}
	return nil
}

// Maintenance holds back, for some time, what would move copies away from a peer, or
// from any. One that ended by itself is told for a day, and as long as its peer is down.
type Maintenance struct {
	Peer     peer.ID   `json:"peer,omitempty"` // absent: all peers
	PeerName string    `json:"peername,omitempty"`
	On       bool      `json:"on"` // false: it ended by itself
	Since    time.Time `json:"since"`
	Until    time.Time `json:"until"`          // when it ends or ended by itself
	Note     string    `json:"note,omitempty"` // what may have been forgotten
}

// DrainRequest is about the drain of a peer: its pins go to others, so that it
// can be removed. It asks how far that is, and may begin or cancel it.
type DrainRequest struct {
	Peer   peer.ID
	Begin  bool `json:",omitempty"`
	Cancel bool `json:",omitempty"`
}

// Drain is how far a peer is with that.
type Drain struct {
	Peer     peer.ID `json:"peer,omitempty"`
	Draining bool    `json:"draining"`
	// Done says that other peers have all that this one holds: it can be removed
	// without a loss.
	Done bool `json:"done"`
	// PinsLeft are those of which other peers do not have enough copies yet, and
	// which the peer holds so long. Those for every peer are not counted.
	PinsLeft uint64 `json:"pins_left"`
	// Problems are some of the pins that are left, and why: others are still fetching
	// them, or they could not be moved at the last try. They are tried again.
	Problems []DrainProblem `json:"problems,omitempty"`
	// Warnings name what a drain does not move, and what leaves with the peer: pins of its
	// IPFS node that the cluster does not keep, and IPNS keys. Only a request that begins a
	// drain gets them.
	Warnings []string `json:"warnings,omitempty"`
}

// DrainProblem is a pin that stays on a peer for now, or another reason why the
// drain does not end.
type DrainProblem struct {
	Cid   Cid    `json:"cid,omitzero"`   // absent: it is about the peer
	Name  string `json:"name,omitempty"` // of the pin
	Error string `json:"error"`          // why, and what to do
}

// String names the pin before its problem.
func (p DrainProblem) String() string {
	switch {
	case !p.Cid.Defined():
		return p.Error
	case p.Name == "":
		return fmt.Sprintf("%s: %s", p.Cid, p.Error)
	}
	return fmt.Sprintf("%s (%q): %s", p.Cid, p.Name, p.Error)
}
