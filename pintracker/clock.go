package pintracker

import (
	"sync"
	"time"
)

// clock is a strictly increasing clock in Unix nanoseconds, which the queues rely on. It follows
// the wall clock forward; if the wall clock is set back, it advances by monotonic time. A wrong
// wall clock therefore cannot postpone a retry beyond its delay.
type clock struct {
	wall func() time.Time

	mu     sync.Mutex
	last   int64     // the last tick
	lastAt time.Time // monotonic time of that tick
}

// tick advances the clock and returns its time.
func (c *clock) tick() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	passed := int64(1)
	if !c.lastAt.IsZero() {
		passed = max(passed, int64(now.Sub(c.lastAt)))
	}
	c.last, c.lastAt = max(c.last+passed, c.wall().UnixNano()), now
	return c.last
}

// latest returns the last tick without advancing the clock.
func (c *clock) latest() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}
