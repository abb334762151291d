package consensus

import (
	"net"
	"time"
)

// Written bytes may still be in the buffers of a slow link. Each slowLinkRate of them add a second to the timeout,
// up to maxDrainTime.
const (
	slowLinkRate = 4 << 10
	maxDrainTime = 8 * time.Second
)

// progressConn moves the deadline of a request while it is being written. Raft allows a message the same time
// whatever its size, and repeats one that timed out, so a follower behind a slow link would never catch up.
// Only the goroutine that sends a request uses the fields.
type progressConn struct {
	net.Conn
	timeout  time.Duration
	deadline time.Time // that Raft has set for the request; zero in a pipeline
	written  int64
}

// SetDeadline begins a request.
func (c *progressConn) SetDeadline(deadline time.Time) error {
	c.deadline, c.written = deadline, 0
	return c.Conn.SetDeadline(deadline)
}

// SetWriteDeadline is called only by a pipeline. If that times out, Raft continues with single requests.
func (c *progressConn) SetWriteDeadline(deadline time.Time) error {
	c.deadline = time.Time{}
	return c.Conn.SetWriteDeadline(deadline)
}

func (c *progressConn) Write(p []byte) (int, error) {
	if c.written += int64(len(p)); c.written >= slowLinkRate && !c.deadline.IsZero() {
		drain := min(time.Duration(c.written/slowLinkRate)*time.Second, maxDrainTime)
		if later := time.Now().Add(c.timeout + drain); later.After(c.deadline) {
			if err := c.Conn.SetDeadline(later); err != nil {
				return 0, err
			}
		}
	}
	return c.Conn.Write(p)
}
