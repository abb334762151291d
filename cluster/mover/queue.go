package mover

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// Budget is the rate limit of all moves.
type Budget struct {
	Pins int // limit per second
	// Bytes limits the average bytes per second that new holders are given to fetch, counting the pins
	// whose size is known. 0 means no limit.
	Bytes uint64
	// Busy reports a high load of user writes. While it lasts, pins move at an eighth of the rate,
	// except those below their minimum.
	Busy func() bool
}

// busySlowdown divides the rate of non-urgent moves while users write heavily. A drained pin costs
// the leader two commands and several queries, and every peer must apply the commands.
const busySlowdown = 8

// burst is how many moves may start at once.
const burst = 64

// queue admits the tasks of all sources within the budget, fewest live copies first. Each source
// has at most its most urgent task waiting. Pins below their minimum (urgent pins) are delayed only
// by the bytes of other urgent pins.
type queue struct {
	pins  *rate.Limiter
	bytes uint64 // limit per second
	busy  func() bool

	mu            sync.Mutex
	waiting       []*waiter
	readyAt       time.Time     // when the bytes moved so far are within the budget again
	urgentReadyAt time.Time     // the same for the bytes of urgent pins
	wake          chan struct{} // signals a new waiter
}

type waiter struct {
	live     int
	urgent   bool          // the pin is below its minimum
	admitted chan struct{} // closed when the task may start
}

func newQueue(b Budget) *queue {
	return &queue{pins: rate.NewLimiter(rate.Limit(b.Pins), burst), bytes: b.Bytes, busy: b.Busy, wake: make(chan struct{}, 1)}
}

// wait blocks until the task may start or ctx is cancelled.
func (q *queue) wait(ctx context.Context, task Task) error {
	w := &waiter{live: task.Live, urgent: task.belowMinimum(), admitted: make(chan struct{})}
	q.mu.Lock()
	q.waiting = append(q.waiting, w)
	q.mu.Unlock()
	select {
	case q.wake <- struct{}{}:
	default: // a signal is already pending
	}
	select {
	case <-w.admitted:
		return nil
	case <-ctx.Done():
		q.mu.Lock()
		defer q.mu.Unlock()
		q.waiting = slices.DeleteFunc(q.waiting, func(t *waiter) bool { return t == w })
		return ctx.Err()
	}
}

// run admits tasks until ctx is cancelled.
func (q *queue) run(ctx context.Context) {
	for {
		for q.empty() {
			select {
			case <-q.wake:
			case <-ctx.Done():
				return
			}
		}
		if q.pins.WaitN(ctx, q.cost()) != nil {
			return
		}
		for !q.admitNext() { // a newly arrived task may be more urgent
			timer := time.NewTimer(q.byteDelay())
			select {
			case <-timer.C:
			case <-q.wake:
			case <-ctx.Done():
			}
			timer.Stop()
			if ctx.Err() != nil {
				return
			}
		}
	}
}

// cost returns the rate-limit tokens that the next task takes.
func (q *queue) cost() int {
	if !q.busy() {
		return 1
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if slices.ContainsFunc(q.waiting, func(t *waiter) bool { return t.urgent }) {
		return 1
	}
	return busySlowdown
}

func (q *queue) empty() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting) == 0
}

// admitNext admits the most urgent task, the oldest among equals. It returns false if the byte
// limit delays all waiting tasks.
func (q *queue) admitNext() (admitted bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now, first := time.Now(), -1
	for i, t := range q.waiting {
		readyAt := q.readyAt
		if t.urgent {
			readyAt = q.urgentReadyAt
		}
		if !now.Before(readyAt) && (first < 0 || t.live < q.waiting[first].live) {
			first = i
		}
	}
	if first < 0 {
		return len(q.waiting) == 0 // no waiter is left if the only one was cancelled
	}
	close(q.waiting[first].admitted)
	q.waiting = slices.Delete(q.waiting, first, first+1)
	return true
}

// spend charges a task's bytes to the byte limit.
func (q *queue) spend(task Task, bytes uint64) {
	if q.bytes == 0 || bytes == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	delay := time.Duration(float64(bytes) / float64(q.bytes) * float64(time.Second))
	q.readyAt = extend(q.readyAt, delay)
	if task.belowMinimum() {
		q.urgentReadyAt = extend(q.urgentReadyAt, delay)
	}
}

// extend adds by to the later of at and now.
func extend(at time.Time, by time.Duration) time.Time {
	if now := time.Now(); at.Before(now) {
		at = now
	}
	return at.Add(by)
}

// byteDelay returns how long the byte limit delays all waiting tasks.
func (q *queue) byteDelay() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	until := q.readyAt
	if slices.ContainsFunc(q.waiting, func(t *waiter) bool { return t.urgent }) {
		until = q.urgentReadyAt
	}
	return time.Until(until)
}
