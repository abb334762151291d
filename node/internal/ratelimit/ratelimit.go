package ratelimit

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

const (
	// leastPart and mostPart bound what is paid at a time: little enough that others
	// have their turn soon, enough for a network with long ways.
	leastPart = 64 << 10
	mostPart  = 8 << 20
	// partsPerSecond is how many turns there are in a second.
	partsPerSecond = 8
	// sign is how often a fetch that waits for its turn gives a sign of life.
	sign = time.Second
)

// Budget is what all fetches of a node have together. What is fetched for new pins and
// what is fetched for old ones, as repair does, take turns while there is some of both,
// and so do the fetches of either. nil is a budget without a limit.
type Budget struct {
	limiter *rate.Limiter
	part    int
	turn    chan struct{}    // has room for who pays
	lanes   [2]chan struct{} // of new pins and of old ones: has room for who is next in turn
	spare   atomic.Int64     // bytes that were paid for in vain; below zero: that came and were not paid for
	waited  atomic.Int64     // nanoseconds, of all fetches
}

// New returns the budget of so many bytes in a second; 0: without a limit.
func New(perSecond uint64) *Budget {
	if perSecond == 0 {
		return nil
	}
	part := int(min(max(perSecond/partsPerSecond, leastPart), mostPart))
	return &Budget{limiter: rate.NewLimiter(rate.Limit(perSecond), part), part: part,
		turn: make(chan struct{}, 1), lanes: [2]chan struct{}{make(chan struct{}, 1), make(chan struct{}, 1)}}
}

// Waited is for how long fetches have waited, all together.
func (b *Budget) Waited() time.Duration {
	if b == nil {
		return 0
	}
	return time.Duration(b.waited.Load())
}

// spend waits until so many bytes may be fetched. Channels let in who waits longest: so
// the lanes take turns where both have somebody waiting, and the fetches of a lane do.
// waits is called now and then meanwhile, by another goroutine.
func (b *Budget) spend(ctx context.Context, lane, bytes int, waits func()) error {
	if bytes -= int(b.spare.Swap(0)); bytes <= 0 {
		b.spare.Add(int64(-bytes))
		return nil
	}
	began, done := time.Now(), make(chan struct{})
	var signs sync.WaitGroup
	signs.Go(func() { signal(done, waits) })
	defer func() {
		close(done)
		signs.Wait()
		b.waited.Add(int64(time.Since(began)))
	}()
	for ; bytes > 0; bytes -= b.part {
		if err := b.pay(ctx, lane, min(bytes, b.part)); err != nil {
			return err
		}
	}
	return nil
}

func signal(done <-chan struct{}, waits func()) {
	signs := time.NewTicker(sign)
	defer signs.Stop()
	for {
		select {
		case <-signs.C:
			waits()
		case <-done:
			return
		}
	}
}

func (b *Budget) pay(ctx context.Context, lane, bytes int) error {
	for _, turn := range []chan struct{}{b.lanes[lane], b.turn} {
		select {
		case turn <- struct{}{}:
			defer func() { <-turn }()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return b.limiter.WaitN(ctx, bytes)
}
