package mover

import (
	"cmp"
	"time"
)

// meanWeight is the share of the latest move in byteLimiter.mean.
const meanWeight = 1.0 / 8

// byteLimiter is a leaky bucket. A task of any size may start when the bucket is empty. It holds bytes and not
// deadlines, so a new limit applies to the moves that have started. It is not safe for concurrent use.
type byteLimiter struct {
	limit       float64 // per second; 0 means none
	updated     time.Time
	all, urgent float64 // bytes in the bucket: of all tasks, and of the urgent ones
	mean        float64 // moving average of the bytes per move; 0 before the first
}

// update empties the bucket for the time that has passed, and then changes the limit.
func (b *byteLimiter) update(limit uint64) {
	now := time.Now()
	b.add(-b.limit*now.Sub(b.updated).Seconds(), true)
	if b.limit, b.updated = float64(limit), now; limit == 0 {
		b.all, b.urgent = 0, 0
	}
}

// add charges bytes, or refunds them if they are negative.
func (b *byteLimiter) add(bytes float64, urgent bool) {
	if b.limit == 0 {
		return
	}
	if b.all = max(0, b.all+bytes); urgent {
		b.urgent = max(0, b.urgent+bytes)
	}
}

// reserve charges a task as it starts, and returns the amount. Otherwise many tasks would start before the first
// has reported its bytes. An unknown size counts as the mean, and at first as one second of the limit.
func (b *byteLimiter) reserve(size uint64, urgent bool) float64 {
	if b.limit == 0 {
		return 0
	}
	bytes := cmp.Or(float64(size), b.mean, b.limit)
	b.add(bytes, urgent)
	return bytes
}

// observe adds the bytes of a move to the mean.
func (b *byteLimiter) observe(bytes uint64) {
	size := max(1, float64(bytes))
	b.mean = meanWeight*size + (1-meanWeight)*cmp.Or(b.mean, size)
}

// delay returns how long a task must wait, up to limitsInterval.
func (b *byteLimiter) delay(urgent bool) time.Duration {
	bytes := b.all
	if urgent {
		bytes = b.urgent
	}
	if bytes == 0 {
		return 0
	}
	return atMostInterval(bytes / b.limit)
}

// atMostInterval converts seconds to a duration of up to limitsInterval.
func atMostInterval(seconds float64) time.Duration {
	return time.Duration(min(seconds, limitsInterval.Seconds()) * float64(time.Second))
}
