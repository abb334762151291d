package backoff

import (
	"context"
	"time"
)

// Sleep waits, and says whether the time passed before ctx ended.
func Sleep(ctx context.Context, d time.Duration) bool {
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
		if !Sleep(ctx, interval) {
			return
		}
	}
}

// Exponential is a pause that is twice as long each time. Whoever tries again with it
// decides by the last error whether to, and returns that error when it ends, so it
// is a wait and no loop.
type Exponential struct {
	initial, limit, next time.Duration
}

// New returns a pause that is first at the beginning and most in the end.
func New(initial, limit time.Duration) *Exponential {
	return &Exponential{initial: initial, limit: limit, next: initial}
}

// Next is how long the next wait takes.
func (p *Exponential) Next() time.Duration { return p.next }

// Wait waits, and says whether the time passed before ctx ended.
func (p *Exponential) Wait(ctx context.Context) bool {
	d := p.next
	p.next = min(2*d, p.limit)
	return Sleep(ctx, d)
}

// Reset begins anew, after something went well.
func (p *Exponential) Reset() { p.next = p.initial }
