package scrub

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// throttle limits the rate of a check, by count for small blocks and by bytes for large ones. It is
// not safe for concurrent use.
type throttle struct {
	blocks int // maximum per second
	bytes  int // maximum per second
	// pauseRatio is the pause per second of reading; 0 disables it. Reads take longer on a busy disk or
	// CPU, so the check slows down under load.
	pauseRatio float64
	debt       time.Duration
	lastReturn time.Time // when wait last returned; zero before the first call
}

// minSleep is how far a check may run ahead of its rate before it sleeps.
const minSleep = 50 * time.Millisecond

// maxReadTime caps the time counted as reading between two waits. A longer gap means that the node
// was unavailable or the machine was suspended.
const maxReadTime = 10 * time.Second

func (p *throttle) wait(ctx context.Context, blocks int, bytes uint64) error {
	seconds := max(float64(blocks)/float64(p.blocks), float64(bytes)/float64(p.bytes))
	if !p.lastReturn.IsZero() {
		seconds = max(seconds, p.pauseRatio*min(time.Since(p.lastReturn), maxReadTime).Seconds())
	}
	defer func() { p.lastReturn = time.Now() }()
	if p.debt += time.Duration(seconds * float64(time.Second)); p.debt < minSleep {
		return ctx.Err()
	}
	debt := p.debt
	p.debt = 0
	if !backoff.Sleep(ctx, debt) {
		return ctx.Err()
	}
	return nil
}
