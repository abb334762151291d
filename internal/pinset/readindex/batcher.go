package readindex

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Batcher lets concurrent callers share one call that obtains a read index. Each caller
// gets the result of the first call that starts after it arrived.
type Batcher struct {
	readIndex func(context.Context) (uint64, error)
	interval  time.Duration
	running   chan struct{} // one-slot lock, held by the caller that runs the batch
	last      time.Time     // start of the last batch; guarded by running

	mu   sync.Mutex
	next *sharedCall // the batch that new callers join; not started yet
}

// NewBatcher returns a Batcher whose calls of readIndex start at least interval apart.
func NewBatcher(readIndex func(context.Context) (uint64, error), interval time.Duration) *Batcher {
	return &Batcher{readIndex: readIndex, interval: interval, running: make(chan struct{}, 1)}
}

type sharedCall struct {
	done      chan struct{} // closed when the other fields are set
	index     uint64
	err       error
	abandoned bool // the caller that ran the batch was cancelled
}

// Get returns the result of a call that started after Get was called. Errors: no_leader,
// unavailable.
func (c *Batcher) Get(ctx context.Context) (uint64, error) {
	for ctx.Err() == nil {
		batch := c.join()
		select {
		case <-batch.done:
		case c.running <- struct{}{}:
			c.run(ctx, batch)
			<-c.running
		case <-ctx.Done():
		}
		select {
		case <-batch.done:
			if !batch.abandoned {
				return batch.index, batch.err
			}
		default: // ctx ended before the batch finished; another caller runs it
		}
	}
	return 0, api.Errorf(api.CodeUnavailable, "gave up waiting for a quorum to confirm the leader; nothing was changed: %w",
		context.Cause(ctx))
}

func (c *Batcher) join() *sharedCall {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil {
		c.next = &sharedCall{done: make(chan struct{})}
	}
	return c.next
}

// run executes a batch unless another caller already has. The caller holds c.running.
func (c *Batcher) run(ctx context.Context, batch *sharedCall) {
	begun := func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.next != batch
	}
	if begun() {
		return
	}
	if wait := c.interval - time.Since(c.last); wait > 0 && !backoff.Sleep(ctx, wait) {
		return
	}
	c.mu.Lock()
	c.next = nil
	c.mu.Unlock()
	c.last = time.Now()
	batch.index, batch.err = c.readIndex(ctx)
	batch.abandoned = batch.err != nil && ctx.Err() != nil
	close(batch.done)
}
