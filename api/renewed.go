package api

import "time"

// RenewedSince is the command version that stores when a pin or a claim was last requested again.
const RenewedSince uint32 = 19

// LastRequested returns when the pin was last requested.
func (p Pin) LastRequested() time.Time { return later(p.Timestamp, p.Renewed) }

// LastRequested returns when the claim was last requested.
func (c Claim) LastRequested() time.Time { return later(c.Created, c.Renewed) }

// InheritedExpiry returns the expiry of an update of the pin: its lifetime, counted from now. With the same time the
// update could expire at once, or inherit the error of a fast clock.
func (p Pin) InheritedExpiry(now time.Time) time.Time {
	if p.ExpireAt.IsZero() || p.LastRequested().IsZero() {
		return p.ExpireAt
	}
	lifetime := p.ExpireAt.Sub(p.LastRequested().Truncate(time.Second))
	if lifetime <= 0 { // only the date of the request is wrong
		return p.ExpireAt
	}
	return now.Add(lifetime)
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
