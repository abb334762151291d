package api

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Span is a time interval.
type Span struct{ Since, Until time.Time }

// Holds reports whether the span has not yet ended at the given time.
func (s Span) Holds(at time.Time) bool { return at.Before(s.Until) }

// Default and maximum length of a maintenance window. Every window expires, so a forgotten one does
// no lasting harm.
const (
	DefaultMaintenance = time.Hour
	MaxMaintenance     = 7 * 24 * time.Hour
)

// MaintenanceRequest lists the maintenance windows, and optionally begins or ends one.
type MaintenanceRequest struct {
	Peer  peer.ID       `json:",omitempty"` // empty means the entire cluster
	Begin bool          `json:",omitempty"`
	For   time.Duration `json:",omitempty"` // 0 means DefaultMaintenance
	End   bool          `json:",omitempty"`
}

// Validate rejects contradictory or out-of-range requests.
func (r MaintenanceRequest) Validate() error {
	switch {
	case r.Begin && r.End:
		return Errorf(CodeInvalid, "cannot both begin and end maintenance")
	case r.For < 0 || r.For > MaxMaintenance:
		return Errorf(CodeInvalid, "the maintenance duration must be positive and at most %d hours, not %s; it can be extended later",
			MaxMaintenance/time.Hour, r.For)
	case r.For > 0 && r.For < time.Second:
		return Errorf(CodeInvalid, "the maintenance duration %s is too short; use at least 1s", r.For)
	}
	return nil
}

// Maintenance is a time window in which no replicas are moved off one peer, or off any peer. An
// expired window stays listed for a day, and for as long as its peer is down.
type Maintenance struct {
	Peer     peer.ID   `json:"peer,omitempty"` // absent if the window covers the entire cluster
	PeerName string    `json:"peername,omitempty"`
	On       bool      `json:"on"` // false if the window has expired
	Since    time.Time `json:"since"`
	Until    time.Time `json:"until"`          // when the window expires or expired
	Note     string    `json:"note,omitempty"` // warning that the window may have been forgotten
}
