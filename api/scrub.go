package api

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// ScrubState is the state of a peer's scrub.
type ScrubState string

// Scrub states.
const (
	ScrubRunning ScrubState = "running" // reading blocks
	ScrubWaiting ScrubState = "waiting" // no scrub is running or paused; the next one has not started
	ScrubPaused  ScrubState = "paused"
)

// ScrubRequest queries the scrub status of peers, and optionally starts or pauses their scrubs.
type ScrubRequest struct {
	Peer  peer.ID       `json:",omitempty"` // empty means all peers
	Start bool          `json:",omitempty"`
	Pause bool          `json:",omitempty"`
	For   time.Duration `json:",omitempty"` // length of the pause; 0 means DefaultScrubPause
}

// Default and maximum length of a scrub pause.
const (
	DefaultScrubPause = 24 * time.Hour
	MaxScrubPause     = 30 * 24 * time.Hour
)

// Validate rejects contradictory or out-of-range requests.
func (r ScrubRequest) Validate() error {
	switch {
	case r.Start && r.Pause:
		return Errorf(CodeInvalid, "cannot both start and pause a scrub")
	case r.For != 0 && !r.Pause:
		return Errorf(CodeInvalid, "a duration can only be given when pausing a scrub")
	case r.For < 0 || r.For > MaxScrubPause:
		return Errorf(CodeInvalid, "a scrub can be paused for at most %d days, not %s; pause it again later", int(MaxScrubPause/(24*time.Hour)),
			r.For)
	}
	return nil
}

// Scrub is the progress of a peer's scrub, which reads every pinned block and verifies its hash.
type Scrub struct {
	Peer     peer.ID    `json:"peer,omitempty"`
	PeerName string     `json:"peername"`
	State    ScrubState `json:"state,omitempty"` // running, waiting or paused; absent if the peer could not be queried
	// Began is when the current or last scrub started; nil if none has run.
	Began *time.Time `json:"began,omitempty"`
	// Read is the amount verified so far, and Held the total to verify. Held includes pins that have
	// since lost blocks.
	Read Amount `json:"read"`
	Held Amount `json:"held"`
	// PinsLost is the number of pins that the scrub found incomplete. Their missing blocks are fetched
	// again from other peers.
	PinsLost uint64 `json:"pins_lost"`
	// PinsUnmended is the number of pins with lost blocks, however detected, that no other peer has
	// supplied yet.
	PinsUnmended uint64 `json:"pins_unmended"`
	// SecondsLeft is the estimated time remaining, at the rate since the scrub last resumed; nil if not yet
	// known.
	SecondsLeft *float64 `json:"seconds_left,omitempty"`
	// Next is when the scrub resumes or the next one starts; nil if it is running or must be started manually.
	Next *time.Time `json:"next,omitempty"`
	// Last is the result of the last completed scrub; nil if none has completed.
	Last  *ScrubResult `json:"last,omitempty"`
	Error string       `json:"error,omitempty"` // why the peer could not be queried
}

// ScrubResult is the result of a completed scrub.
type ScrubResult struct {
	Began    time.Time `json:"began"`
	Ended    time.Time `json:"ended"`
	Read     Amount    `json:"read"`
	PinsLost uint64    `json:"pins_lost"`
}
