package backoff

import (
	"context"
	"time"
)

// processStart is the phase of all polls. It differs between peers, so they do not call or dial each other at once.
var processStart = time.Now()

// Poll is Sleep for a loop that also runs on an idle peer. It waits for UntilPoll(interval).
func Poll(ctx context.Context, interval time.Duration) bool { return Sleep(ctx, UntilPoll(interval)) }

// UntilPoll shortens an interval so that it ends on a whole second of the process's uptime, or on the largest fraction
// of a second that divides it. Loops then wake together, which costs an idle process far less CPU time than waking for
// each. It takes off at most half of that unit, so a slow round is still followed by a pause.
func UntilPoll(interval time.Duration) time.Duration {
	unit := time.Second
	for rest := interval % unit; rest > 0; {
		unit, rest = rest, unit%rest
	}
	uptime := time.Since(processStart)
	if uptime < 0 { // in simulated time, which must not depend on the real one
		uptime = time.Duration(time.Now().Nanosecond())
	}
	return interval - min(uptime%unit, unit/2)
}
