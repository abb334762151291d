package walltime

import "time"

// tolerance covers the differences between the clocks of peers.
const tolerance = 2 * time.Minute

// Misdated reports whether the time of a past event is so far after now that one of the two is wrong.
func Misdated(event, now time.Time) bool { return event.Sub(now) > tolerance }

// Elapsed reports whether wait has passed since an event. It is also true if the event is Misdated, so use it
// only where acting early loses nothing.
func Elapsed(event, now time.Time, wait time.Duration) bool {
	return now.Sub(event) >= wait || Misdated(event, now)
}
