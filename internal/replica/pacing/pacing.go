package pacing

import (
	"cmp"
	"math"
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
