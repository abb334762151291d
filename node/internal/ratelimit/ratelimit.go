package ratelimit

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

const (
	// minQuantum and maxQuantum bound the bytes granted in one turn: few enough that other fetches do
	// not wait long, and enough for a link with high latency.
	minQuantum = 64 << 10
	maxQuantum = 8 << 20
	// turnsPerSecond divides the rate to give the quantum, the bytes granted to a fetch in one turn.
	turnsPerSecond = 8
	// heartbeatInterval is how often a fetch that waits for the limiter calls its heartbeat callback.
	heartbeatInterval = time.Second
)

// Limiter is the token bucket shared by all fetches of a node. The foreground lane (new pins) and
// the background lane (repair, for example) take turns, as do the fetches within a lane. A nil
// Limiter is unlimited.
type Limiter struct {
	bucket  *rate.Limiter
	quantum int
	turn    chan struct{}    // held while waiting for tokens
	lanes   [2]chan struct{} // foreground, background; held by the lane's next fetch
	spare   atomic.Int64     // balance left by closed reservations, in bytes; may be negative
	waited  atomic.Int64     // total over all fetches, in nanoseconds
}

// New returns a limiter for perSecond bytes per second, or nil if perSecond is zero.
func New(perSecond uint64) *Limiter {
	if perSecond == 0 {
		return nil
	}
	quantum := int(min(max(perSecond/turnsPerSecond, minQuantum), maxQuantum))
	return &Limiter{bucket: rate.NewLimiter(rate.Limit(perSecond), quantum), quantum: quantum,
		turn: make(chan struct{}, 1), lanes: [2]chan struct{}{make(chan struct{}, 1), make(chan struct{}, 1)}}
}

// Waited returns the total time that fetches have waited for the limiter.
func (b *Limiter) Waited() time.Duration {
	if b == nil {
		return 0
	}
	return time.Duration(b.waited.Load())
}

// wait blocks until bytes may be fetched, calling heartbeat periodically from another goroutine.
// Channels wake senders in FIFO order, which makes the lanes, and the fetches in a lane, take turns.
func (b *Limiter) wait(ctx context.Context, lane, bytes int, heartbeat func()) error {
	if bytes -= int(b.spare.Swap(0)); bytes <= 0 {
		b.spare.Add(int64(-bytes))
		return nil
	}
	began, done := time.Now(), make(chan struct{})
	var beats sync.WaitGroup
	beats.Go(func() { runHeartbeat(done, heartbeat) })
	defer func() {
		close(done)
		beats.Wait()
		b.waited.Add(int64(time.Since(began)))
	}()
	for ; bytes > 0; bytes -= b.quantum {
		if err := b.waitTurn(ctx, lane, min(bytes, b.quantum)); err != nil {
			return err
		}
	}
	return nil
}

func runHeartbeat(done <-chan struct{}, heartbeat func()) {
	beats := time.Tick(heartbeatInterval)
	for {
		select {
		case <-beats:
			heartbeat()
		case <-done:
			return
		}
	}
}

func (b *Limiter) waitTurn(ctx context.Context, lane, bytes int) error {
	for _, turn := range []chan struct{}{b.lanes[lane], b.turn} {
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return b.bucket.WaitN(ctx, bytes)
}
