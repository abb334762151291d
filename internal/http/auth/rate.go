package auth

import (
	"maps"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// CountRequest charges a request to the caller's namespace, and refuses it if that exceeds the
// namespace's rate on this peer. The default namespace, and so every administrator, is not limited.
func (a *Authenticator) CountRequest(caller api.Caller) *Refusal {
	d := a.tokens.directory.Load()
	if d == nil || caller.In() == api.DefaultNamespace {
		return nil
	}
	namespace, _ := (*d).Namespace(caller.In())
	rate := namespace.Quota.MaxRate
	if rate == 0 {
		return nil
	}
	wait := a.rates.take(caller.In(), rate, time.Now())
	if wait == 0 {
		return nil
	}
	return &Refusal{Wait: wait, Err: api.Errorf(api.CodeRateLimited,
		"namespace %s is over its limit of %d requests per second; try again in %s, or send many pins in one bulk request",
		caller.In(), rate, max(time.Millisecond, wait.Round(time.Millisecond)))}
}

// minBurst is how many requests a namespace may send at once however low its rate is, because one
// client command can send several.
const minBurst = 4

// rateLimiter has a token bucket for each namespace. A bucket holds the requests of one second, and
// is stored as the time at which it will be full again.
type rateLimiter struct {
	mu       sync.Mutex
	fullAt   map[string]time.Time
	prunedAt time.Time
}

func newRateLimiter() *rateLimiter { return &rateLimiter{fullAt: map[string]time.Time{}} }

// take charges one request to a namespace and returns 0. If its bucket is empty, take charges
// nothing and returns how long to wait.
func (l *rateLimiter) take(namespace string, rate uint32, now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.prunedAt) >= time.Minute {
		maps.DeleteFunc(l.fullAt, func(_ string, at time.Time) bool { return at.Before(now) })
		l.prunedAt = now
	}
	interval := time.Second / time.Duration(rate)
	debt := max(0, l.fullAt[namespace].Sub(now)) + interval
	if capacity := max(time.Second, minBurst*interval); debt > capacity {
		return debt - capacity
	}
	l.fullAt[namespace] = now.Add(debt)
	return 0
}
