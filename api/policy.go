package api

import (
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Policy holds the default replication factors and placement constraints, for pins that do not set their
// own.
type Policy struct {
	ReplicationFactorMin int      `json:"replication_factor_min"`
	ReplicationFactorMax int      `json:"replication_factor_max"`
	Require              []string `json:"require,omitempty"`   // TAG=VALUE pairs that holders must have
	Avoid                []string `json:"avoid,omitempty"`     // TAG=VALUE pairs that holders must not have
	SpreadBy             []string `json:"spread_by,omitempty"` // tags across whose values the replicas are spread
}

// Inherited records which options of a pin came from the policy rather than from the request. It is
// zero for imported pins and for pins created by versions that did not record it.
type Inherited struct{ Replication, Require, Avoid bool }

// Still returns the options that remain inherited after a pin's options change from before to after.
func (i Inherited) Still(before, after PinOptions) Inherited {
	return Inherited{
		Replication: i.Replication && before.ReplicationFactorMin == after.ReplicationFactorMin &&
			before.ReplicationFactorMax == after.ReplicationFactorMax,
		Require: i.Require && slices.Equal(before.Require, after.Require),
		Avoid:   i.Avoid && slices.Equal(before.Avoid, after.Avoid),
	}
}

// PolicyOrder is an operator's request to apply a policy to existing pins.
type PolicyOrder struct {
	Since time.Time
	Ended time.Time // zero while it is running
	Policy
	// FromMin and FromMax, if not 0, extend the order to pins with exactly these replication factors,
	// even if they were set explicitly.
	FromMin, FromMax int
}

// Running reports whether the requested operation has started and not ended.
func (o PolicyOrder) Running() bool { return !o.Since.IsZero() && o.Ended.IsZero() }

// Adapt applies the policy to pin and reports whether that changed its options. The pin that keeps
// a peer's MFS tree (see Pin.IsFiles) is never changed.
func (o PolicyOrder) Adapt(pin Pin) (Pin, bool) {
	if pin.IsFiles() {
		return pin, false
	}
	out := pin
	if pin.Inherited.Replication || o.FromMin != 0 && pin.ReplicationFactorMin == o.FromMin && pin.ReplicationFactorMax == o.FromMax {
		out.ReplicationFactorMin, out.ReplicationFactorMax, out.Inherited.Replication = o.ReplicationFactorMin, o.ReplicationFactorMax, true
	}
	if pin.Inherited.Require || len(pin.Require) == 0 { // a request cannot explicitly require no tags, so an empty list counts as inherited
		out.Require, out.Inherited.Require = o.Require, len(o.Require) > 0
	}
	if pin.Inherited.Avoid || len(pin.Avoid) == 0 {
		out.Avoid, out.Inherited.Avoid = o.Avoid, len(o.Avoid) > 0
	}
	return out, !out.Same(pin.PinOptions)
}

// PolicyRequest queries the progress of applying the policy to existing pins. It can also begin or
// cancel that, or request a dry run (Diff).
type PolicyRequest struct {
	Diff   bool `json:",omitempty"`
	Begin  bool `json:",omitempty"`
	Cancel bool `json:",omitempty"`
	// FromMin and FromMax are as in PolicyOrder. They apply to Diff and Begin.
	FromMin int `json:",omitempty"`
	FromMax int `json:",omitempty"`
}

// Validate rejects contradictory or out-of-range requests.
func (r PolicyRequest) Validate() error {
	actions := 0
	for _, one := range []bool{r.Diff, r.Begin, r.Cancel} {
		if one {
			actions++
		}
	}
	switch {
	case actions > 1:
		return Errorf(CodeInvalid, "only one of diff, apply and cancel can be requested at a time")
	case (r.FromMin == 0) != (r.FromMax == 0):
		return Errorf(CodeInvalid, "replication factors min %d and max %d: specify both or neither", r.FromMin, r.FromMax)
	case r.FromMin != 0 && !r.Diff && !r.Begin:
		return Errorf(CodeInvalid, "replication factors can only be given for a policy diff or apply")
	}
	return ValidateFactors(r.FromMin, r.FromMax)
}

// PolicyChange is the progress of applying the leader's policy to existing pins, or the result of a dry
// run.
type PolicyChange struct {
	Policy  Policy     `json:"policy"`
	Running bool       `json:"running"`
	Since   *time.Time `json:"since,omitempty"` // when the policy was last applied; nil if never
	Ended   *time.Time `json:"ended,omitempty"` // when applying it finished or was cancelled
	// Checked is the number of pins examined in the current pass or in the diff.
	Checked uint64 `json:"checked"`
	Pins    uint64 `json:"pins"` // total number of pins
	// Changed is the number of pins changed by the current leader; in a diff, the number that would change.
	Changed uint64 `json:"changed"`

	// The remaining fields, except Note, are set only in a diff.

	// Asked counts, by replication factors, the pins that would keep their own factors because these
	// were set explicitly or their origin is unknown.
	Asked []PolicyAsked `json:"asked,omitempty"`
	// Peers lists the peers that would gain or lose replicas, most affected first.
	Peers []PolicyPeer `json:"peers,omitempty"`
	// Estimated is true if the diff ran out of time and its numbers are extrapolated from the pins examined.
	Estimated bool `json:"estimated,omitempty"`

	Note string `json:"note,omitempty"` // what the operation is waiting for, or what to do next
}

// PolicyAsked counts the pins that have one pair of explicit replication factors.
type PolicyAsked struct {
	ReplicationFactorMin int    `json:"replication_factor_min"`
	ReplicationFactorMax int    `json:"replication_factor_max"`
	Pins                 uint64 `json:"pins"`
}

// PolicyPeer is the effect of a policy on one peer.
type PolicyPeer struct {
	Peer     peer.ID `json:"peer,omitempty"`
	PeerName string  `json:"peername"`
	Gets     uint64  `json:"gets"`      // replicas gained
	Loses    uint64  `json:"loses"`     // replicas lost
	GetBytes uint64  `json:"get_bytes"` // bytes to fetch, estimated from the mean pin size
}
