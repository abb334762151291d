package mover

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdfast-ipfs/holdfast/internal/replica/pacing"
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
	// Control can replace Pins and Bytes with values that change, and refund the bytes of cancelled moves.
	Control pacing.Control
}

// busySlowdown divides the rate of non-urgent moves while users write heavily. A drained pin costs
// the leader two commands and several queries, and every peer must apply the commands.
const busySlowdown = 8

// burst is how many moves may start at once.
const burst = 64

// limitsInterval is how soon a waiting task notices a change of the limits.
const limitsInterval = 100 * time.Millisecond

// queue admits the tasks of all sources within the budget, fewest live copies first. Each source
// has at most its most urgent task waiting. Pins below their minimum (urgent pins) are delayed only
// by the bytes of other urgent pins.
type queue struct {
	limits  pacing.Source
	refunds *pacing.Refunds // may be nil
	busy    func() bool
	wake    chan struct{} // signals a new waiter or a refund

	mu      sync.Mutex
	pins    *rate.Limiter
	bytes   byteLimiter
	waiting []*waiter
}

type waiter struct {
	live     int
	urgent   bool          // the pin is below its minimum
	size     uint64        // 0 if unknown
	reserved float64       // bytes charged at admission, until the task reports its own
	admitted chan struct{} // closed when the task may start
}

func newQueue(limits pacing.Source, refunds *pacing.Refunds, busy func() bool) *queue {
	return &queue{limits: limits, refunds: refunds, busy: busy,
		pins: rate.NewLimiter(rate.Limit(limits.Current().Pins), burst), wake: make(chan struct{}, 1)}
}

// releaseLimits are the limits of tasks that only remove holders. They protect the log, and not the network.
type releaseLimits struct{ moves pacing.Source }

func (r releaseLimits) Current() pacing.Limits {
	return pacing.Limits{Pins: max(r.moves.Current().Pins, pacing.DefaultPins)}
}

// wait blocks until the task may start or ctx is cancelled. After the task, the caller calls finish.
func (q *queue) wait(ctx context.Context, task Task) (*waiter, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	w := &waiter{live: task.Live, urgent: task.belowMinimum(), size: task.Bytes, admitted: make(chan struct{})}
	q.mu.Lock()
	q.waiting = append(q.waiting, w)
	q.mu.Unlock()
	q.signal()
	select {
	case <-w.admitted:
		return w, nil
	case <-ctx.Done():
		q.finish(w)
		return nil, ctx.Err()
	}
}

func (q *queue) signal() {
	select {
	case q.wake <- struct{}{}:
	default: // a signal is already pending
	}
}

// run admits tasks until ctx is cancelled.
func (q *queue) run(ctx context.Context) {
	var retry <-chan time.Time
	for {
		select {
		case <-retry:
		case <-q.wake:
		case <-ctx.Done():
			return
		}
		if delay, waiting := q.admitNext(); waiting {
			retry = time.After(delay)
		}
	}
}

// admitNext admits the most urgent task that the limits allow, the oldest among equals. It returns when to
// try again, if tasks are still waiting.
func (q *queue) admitNext() (delay time.Duration, waiting bool) {
	limits, busy, now := q.limits.Current(), q.busy(), time.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.pins.SetLimitAt(now, rate.Limit(limits.Pins))
	q.bytes.update(limits.Bytes)
	q.bytes.add(-float64(q.refunds.Take()), true)
	first, urgent := -1, false
	for i, t := range q.waiting {
		if urgent = urgent || t.urgent; q.bytes.delay(t.urgent) == 0 && (first < 0 || t.live < q.waiting[first].live) {
			first = i
		}
	}
	if first < 0 {
		return q.bytes.delay(urgent), len(q.waiting) > 0
	}
	cost := 1
	if busy && !urgent {
		cost = busySlowdown
	}
	if !q.pins.AllowN(now, cost) {
		return max(time.Microsecond, atMostInterval((float64(cost)-q.pins.TokensAt(now))/float64(limits.Pins))), true
	}
	w := q.waiting[first]
	w.reserved = q.bytes.reserve(w.size, w.urgent)
	close(w.admitted)
	q.waiting = slices.Delete(q.waiting, first, first+1)
	return 0, len(q.waiting) > 0
}

// spend charges a task's bytes to the byte limit, in place of its reservation.
func (q *queue) spend(w *waiter, bytes uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.bytes.observe(bytes)
	q.charge(w, bytes)
}

// finish ends a task, and refunds its reservation if it has spent nothing.
func (q *queue) finish(w *waiter) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = slices.DeleteFunc(q.waiting, func(t *waiter) bool { return t == w })
	q.charge(w, 0)
}

// charge replaces a task's reservation with bytes. The caller holds q.mu.
func (q *queue) charge(w *waiter, bytes uint64) {
	q.bytes.update(q.limits.Current().Bytes)
	q.bytes.add(float64(bytes)-w.reserved, w.urgent)
	if w.reserved > float64(bytes) {
		q.signal()
	}
	w.reserved = 0
}
