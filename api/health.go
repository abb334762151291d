package api

import (
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts/catalog"
)

// Readiness reports whether a peer can accept writes. A peer that is not ready may still serve reads.
type Readiness struct {
	Ready bool `json:"ready"`
	// Stage is the current startup stage, or empty once the peer has started.
	Stage   string   `json:"stage,omitempty"`
	Reasons []Reason `json:"reasons"` // why the peer is not ready; empty if it is ready
}

// Reason is one reason why a peer cannot accept writes.
type Reason struct {
	Name    string    `json:"name"` // name of the corresponding alert
	Subject string    `json:"subject,omitempty"`
	Message string    `json:"message"` // description of the problem and how to fix it
	Since   time.Time `json:"since,omitzero"`
	Tenant  bool      `json:"-"` // as in Condition, so that the types convert

	Cause  AlertCause `json:"cause,omitempty"`  // which of several causes applies, in the alerts ping and ipfs
	Count  uint64     `json:"count,omitempty"`  // how many pins, blocks or other things are affected, if they are counted
	Cids   CidList    `json:"cids,omitempty"`   // the CIDs concerned, or the first few
	Detail string     `json:"detail,omitempty"` // the message without the remedy
	Remedy string     `json:"remedy,omitempty"` // what the operator should do
}

// NotReady returns the readiness of a peer whose writes are blocked by the given conditions. With
// no conditions, the peer is ready.
func NotReady(because ...Condition) Readiness {
	out := Readiness{Ready: len(because) == 0, Reasons: []Reason{}}
	for _, c := range because {
		out.Reasons = append(out.Reasons, Reason(c))
	}
	return out
}

// Err returns nil if the peer is ready. Otherwise the error has code unavailable, since another
// peer may be ready.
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

// StopsWrites reports whether the named alert prevents a peer from accepting writes.
func StopsWrites(alert string) bool { return catalog.Of(alert).StopsWrites }

// Absence is the evidence that a peer is down.
type Absence string

// Kinds of evidence that a peer is down.
const (
	AbsenceRefused Absence = "refused" // the peer's host refuses connections to its port
	AbsenceStopped Absence = "stopped" // the peer announced its shutdown and has not returned
	AbsenceSilent  Absence = "silent"  // the peer's reports timed out
)

// Text returns a human-readable description that includes the fix.
func (a Absence) Text() string {
	if a == AbsenceRefused || a == AbsenceStopped {
		return a.Detail() + "; start it"
	}
	return a.Detail() + "; start it or check its network"
}

// Detail is Text without the fix.
func (a Absence) Detail() string {
	switch a {
	case AbsenceRefused:
		return "its process is not running (connection refused)"
	case AbsenceStopped:
		return "it was stopped and has not restarted"
	}
	return "it is not reporting to the leader"
}
