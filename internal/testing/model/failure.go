package model

import (
	"fmt"
	"time"
)

// Violation is a kind of broken promise.
type Violation string

// The violations.
const (
	Unpinned    Violation = "unpinned"    // a claim is gone, or has less than it was promised
	Unreadable  Violation = "unreadable"  // stored content cannot be read
	WrongBytes  Violation = "wrong bytes" // a read gave other bytes than were stored, or denied ones
	Unrepaired  Violation = "unrepaired"  // a claim does not get the safety that it asks for
	WrongForm   Violation = "wrong form"  // a pin does not get the form that its claims ask for
	Overstated  Violation = "overstated"  // content does not survive what the cluster says
	Exposed     Violation = "exposed"     // writes or pins depend on a zone, and need not
	Surplus     Violation = "surplus"     // something exists that nobody asked for, or that was removed
	Misbilled   Violation = "misbilled"   // the usage of a namespace differs from its claims
	Unrestored  Violation = "unrestored"  // a snapshot lacks stored content, or cannot be restored
	Refused     Violation = "refused"     // a valid request is refused
	Permitted   Violation = "permitted"   // a request that must be refused succeeds
	Unavailable Violation = "unavailable" // a request, GC or drain does not end
	Unordered   Violation = "unordered"   // no order of concurrent requests explains their answers
	Different   Violation = "different"   // users see something else than in the first run of a property
)

// Failure is a violation that a run has found.
type Failure struct {
	Violation
	During string // the kind of step
	Text   string

	claim claimID // as far as it is known

	grace time.Duration // for which the manual lets the cluster wait before it repairs this
}

func (f *Failure) Error() string {
	return fmt.Sprintf("%s, during %s: %s", f.Violation, f.During, f.Text)
}

func (r *run) failure(v Violation, id claimID, format string, args ...any) *Failure {
	return &Failure{Violation: v, During: r.step.Kind, Text: fmt.Sprintf(format, args...), claim: id}
}

// fail ends the run.
func (r *run) fail(v Violation, id claimID, format string, args ...any) {
	panic(r.failure(v, id, format, args...))
}
