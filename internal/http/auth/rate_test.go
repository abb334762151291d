package auth

import (
	"testing"
	"time"
)

func TestLowRateAllowsABurst(t *testing.T) {
	limiter, now := newRateLimiter(), time.Unix(1e9, 0)
	for i := range minBurst {
		if wait := limiter.take("a", 1, now); wait != 0 {
			t.Fatalf("request %d must wait %s", i+1, wait)
		}
	}
	if wait := limiter.take("a", 1, now); wait != time.Second {
		t.Errorf("after the burst the wait is %s, want 1s", wait)
	}
}
