package scrub

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// throttle limits the rate of a check, by count for small blocks and by bytes for large ones. It is
// not safe for concurrent use.
type throttle struct {
	blocks  int           // maximum per second
	bytes   int           // maximum per second
	lookups int           // maximum per second, of blocks that are not read
	shared  *rate.Limiter // limits the bytes of several throttles together; may be nil
	// pauseRatio is the pause per second of reading; 0 disables it. Reads take longer on a busy disk or
	// CPU, so the check slows down under load.
	pauseRatio float64
	debt       time.Duration
	lastReturn time.Time // when wait last returned; zero before the first call

	uses     func() uint64 // if set, pauseRatio applies only while this counter changes
	lastUses uint64
	usedAt   time.Time
}

// minSleep is how far a check may run ahead of its rate before it sleeps.
const minSleep = 50 * time.Millisecond

// maxReadTime caps the time counted as reading between two waits. A longer gap means that the node
// was unavailable or the machine was suspended.
const maxReadTime = 10 * time.Second

// idleAfter is how long after its last use the node counts as idle.
const idleAfter = 250 * time.Millisecond

func (p *throttle) wait(ctx context.Context, blocks int, bytes uint64) error {
	return p.waitWithLookups(ctx, blocks, bytes, 0)
}

func (p *throttle) waitWithLookups(ctx context.Context, blocks int, bytes uint64, lookups int) error {
	seconds := max(float64(blocks)/float64(p.blocks), float64(bytes)/float64(p.bytes)) + float64(lookups)/float64(max(p.lookups, 1))
	if !p.idle() && !p.lastReturn.IsZero() {
		seconds = max(seconds, p.pauseRatio*min(time.Since(p.lastReturn), maxReadTime).Seconds())
	}
	defer func() { p.lastReturn = time.Now() }()
	if p.debt += time.Duration(seconds * float64(time.Second)); p.debt >= minSleep {
		backoff.Sleep(ctx, p.debt)
		p.debt = 0
	}
	for left := int(bytes); p.shared != nil && left > 0; left -= p.shared.Burst() {
		if err := p.shared.WaitN(ctx, min(left, p.shared.Burst())); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// idle reports whether the node is known to have no other work.
func (p *throttle) idle() bool {
	if p.uses == nil {
		return false
	}
	uses := p.uses()
	if uses != p.lastUses && !p.lastReturn.IsZero() {
		p.usedAt = time.Now()
	}
	p.lastUses = uses
	return time.Since(p.usedAt) >= idleAfter
}
