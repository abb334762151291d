package backoff

import (
	"context"
	"time"
)

// For waits, and says whether the time passed before ctx ended.
func For(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// Every does something at once and then again after each interval, until ctx ends.
func Every(ctx context.Context, interval time.Duration, do func()) {
	for {
		do()
		if !For(ctx, interval) {
			return
		}
	}
}

// Doubling is a pause that is twice as long each time. Whoever tries again with it
// decides by the last error whether to, and returns that error when it ends, so it
// is a wait and no loop.
type Doubling struct {
	first, most, next time.Duration
}

// Between returns a pause that is first at the beginning and most in the end.
func Between(first, most time.Duration) *Doubling {
	return &Doubling{first: first, most: most, next: first}
}

// Next is how long the next wait takes.
func (p *Doubling) Next() time.Duration { return p.next }

// Wait waits, and says whether the time passed before ctx ended.
func (p *Doubling) Wait(ctx context.Context) bool {
	d := p.next
	p.next = min(2*d, p.most)
	return For(ctx, d)
}

// Reset begins anew, after something went well.
func (p *Doubling) Reset() { p.next = p.first }
