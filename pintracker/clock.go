package pintracker

import (
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/walltime"
)

// minJump is the smallest change of the wall clock that is not taken for noise.
const minJump = 5 * time.Second

// clock is a strictly increasing clock in Unix nanoseconds, which the queues rely on. It follows
// the wall clock forward; if the wall clock is set back, it advances by monotonic time. A wrong
// wall clock therefore cannot postpone a retry beyond its delay.
type clock struct {
	wall func() time.Time

	mu       sync.Mutex
	last     int64         // the last tick
	lastAt   time.Time     // monotonic time of that tick
	lead     time.Duration // how far the ticks are ahead of the wall clock
	leadFrom int64         // the tick at which the clock last jumped forward, or started; earlier ones have no lead
	jumpedAt time.Time     // monotonic time of that jump; zero if there was none
	jump     int64         // its size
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
	wall := c.wall().UnixNano()
	if c.lastAt.IsZero() {
		c.leadFrom = wall
	} else if jump := wall - c.last - passed; time.Duration(jump) > minJump {
		c.leadFrom, c.jumpedAt, c.jump = wall, now, jump
	}
	c.last, c.lastAt = max(c.last+passed, wall), now
	if lead := time.Duration(c.last - wall); (lead - c.lead).Abs() > minJump {
		c.lead = lead
	}
	return c.last
}

// latest returns the last tick without advancing the clock.
func (c *clock) latest() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}

// ahead returns how far the last tick was ahead of the wall clock.
func (c *clock) ahead() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lead
}

// skipped reports whether a jump in the last period has carried the ticks past a deadline.
func (c *clock) skipped(deadline time.Time, period time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.jumpedAt) < period && c.last-c.jump < deadline.UnixNano()
}

// toWall converts times that were made from ticks to the wall clock as of the last tick. It skips nil.
func (c *clock) toWall(times ...*time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, at := range times {
		if at != nil && !at.Before(time.Unix(0, c.leadFrom)) {
			*at = at.Add(-c.lead)
		}
	}
}

// statusesToWall converts the times of statuses, which GC and other peers compare with the wall clock.
func (c *clock) statusesToWall(infos []api.PinInfo) {
	c.tick()
	for i := range infos {
		info := &infos[i]
		c.toWall(&info.Timestamp, info.NextAttempt)
		if info.LastBlockAt != nil && walltime.Misdated(*info.LastBlockAt, c.wall()) { // it would count as progress
			info.LastBlockAt = nil
		}
	}
}
