package pacing

import (
	"cmp"
	"math"
	"sync/atomic"
	"time"
)

// DefaultPins is the default of Limits.Pins.
const DefaultPins = 1000

// ReleaseOnly is the mover.Task.Live of a task that only removes holders. The limits do not delay such a task,
// because it transfers nothing and may end a transfer.
const ReleaseOnly = math.MinInt

// Limits say when and how fast replicas move.
type Limits struct {
	// BelowMinGrace is how long a peer must be down before its pins with fewer live replicas than their
	// minimum are reallocated. BelowMaxGrace is the same for its other pins.
	BelowMinGrace, BelowMaxGrace time.Duration

	Pins  int    // per second
	Bytes uint64 // per second; 0 means no limit
}

// Source has the limits that apply now. Ask it at each use.
type Source interface {
	Current() Limits
}

// Current makes l a Source that never changes.
func (l Limits) Current() Limits { return l }

// WithDefaults returns l with the defaults in place of zeros.
func (l Limits) WithDefaults() Limits {
	l.BelowMinGrace = cmp.Or(l.BelowMinGrace, 2*time.Second)
	l.BelowMaxGrace = cmp.Or(l.BelowMaxGrace, 10*time.Minute)
	l.Pins = cmp.Or(l.Pins, DefaultPins)
	return l
}

// Or returns source, or fixed if that is nil.
func Or(source Source, fixed Limits) Source {
	if source == nil {
		return fixed
	}
	return source
}

// Refunds collects the bytes that moves were charged for and did not transfer, until the mover takes them. It is
// safe for concurrent use.
type Refunds struct{ bytes atomic.Uint64 }

// Add records a refund.
func (r *Refunds) Add(bytes uint64) { r.bytes.Add(bytes) }

// Take returns the bytes since the last call. r may be nil.
func (r *Refunds) Take() uint64 {
	if r == nil {
		return 0
	}
	return r.bytes.Swap(0)
}

// Control lets the leader adjust a running mover. Both fields are optional.
type Control struct {
	Limits  Source // replaces the fixed limits
	Refunds *Refunds
}
