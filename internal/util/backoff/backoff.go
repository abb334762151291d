package backoff

import (
	"context"
	"time"
)

// Sleep waits for d. It returns false if ctx is cancelled first.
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

// Exponential is a capped exponential backoff. The caller owns the retry loop. It is not safe for
// concurrent use.
type Exponential struct {
	initial, limit, next time.Duration
}

// New returns a backoff that starts at initial and doubles up to limit.
func New(initial, limit time.Duration) *Exponential {
	return &Exponential{initial: initial, limit: limit, next: initial}
}

// Next returns the duration of the next Wait.
func (p *Exponential) Next() time.Duration { return p.next }

// Wait sleeps and doubles the delay. It returns false if ctx is cancelled first.
func (p *Exponential) Wait(ctx context.Context) bool {
	d := p.next
	p.next = min(2*d, p.limit)
	return Sleep(ctx, d)
}

// Reset restores the initial delay.
func (p *Exponential) Reset() { p.next = p.initial }
