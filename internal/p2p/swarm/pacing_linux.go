package swarm

import (
	"math"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// pacedFrom is the round trip from which a connection is paced. Nearer ones would only pay for the timers.
const pacedFrom = 10 * time.Millisecond

// paceIfDistant makes the kernel spread a distant connection's packets over its round trip, as BBR always does. A
// stream that has waited for credit otherwise sends a whole congestion window at once, which overflows the link's
// queue, and cubic then stays far below the link's rate.
func paceIfDistant(raw syscall.RawConn) {
	if counts, err := readTCP(raw); err == nil {
		paceFor(raw, counts.roundTrip)
	}
}

func paceFor(raw syscall.RawConn, roundTrip time.Duration) {
	if roundTrip >= pacedFrom {
		// Any finite limit turns pacing on. Without it the connection is only slower.
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE, math.MaxInt32)
		})
	}
}
