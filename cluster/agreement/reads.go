package agreement

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// readTimeout bounds how long ReadAt waits for this peer to catch up.
const readTimeout = 10 * time.Second

// ReadAt waits until the local pinset is as fresh as at requires and returns the applied log index.
// Errors: no_leader; unavailable if this peer does not catch up in time.
func (c *Agreement) ReadAt(ctx context.Context, at api.ReadPoint) (uint64, error) {
	if at == (api.ReadPoint{}) {
		c.CatchUp(ctx)
		return c.deps.State.Applied(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if at.Consistent {
		if err := c.Barrier(ctx); err != nil {
			return 0, err
		}
	}
	if at.Index > c.deps.State.Applied() {
		if err := c.deps.Log.WaitApplied(ctx, at.Index); err != nil {
			return 0, api.Errorf(api.CodeUnavailable, "this peer has not reached index %d; retry, or use another peer: %w", at.Index, err)
		}
	}
	return c.deps.State.Applied(), nil
}

// ReadIndex returns the log index that a read must reach to see every write acknowledged so far.
func (c *Agreement) ReadIndex(ctx context.Context) (uint64, error) {
	remote := func(ctx context.Context, leader peer.ID) (uint64, error) { return c.deps.Remote.ReadIndex(ctx, leader) }
	index, err := onLeader(ctx, c, c.deps.Log.ReadIndex, remote)
	if errors.Is(err, context.DeadlineExceeded) {
		return 0, api.Errorf(api.CodeUnavailable, "the request timed out before the leader confirmed that this peer is up to date: %w",
			context.DeadlineExceeded)
	}
	return index, err
}

// Barrier waits until the local pinset contains every write that any peer acknowledged before the
// call. Errors: no_leader, unavailable.
func (c *Agreement) Barrier(ctx context.Context) error {
	index, err := c.ReadIndex(ctx)
	if err != nil {
		return err
	}
	return c.deps.Log.WaitApplied(ctx, index)
}

// SawWrite records the log index of a write made through this peer, so that local reads wait for it.
func (c *Agreement) SawWrite(index uint64) {
	for {
		old := c.written.Load()
		if index <= old || c.written.CompareAndSwap(old, index) {
			return
		}
	}
}

// catchUpTimeout exceeds Raft's longest backoff for a follower that was unreachable (10.24 s).
const catchUpTimeout = 12 * time.Second

// CatchUp waits until this peer has applied the writes made through it. A follower learns of a
// commit shortly after the leader, or seconds later if it has just reconnected.
func (c *Agreement) CatchUp(ctx context.Context) {
	index := c.written.Load()
	if index <= c.deps.State.Applied() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	_ = c.deps.Log.WaitApplied(ctx, index) // on timeout, serve the local state
}

// minConfirmInterval rate-limits leadership confirmations. Each adds a log entry, so a client that
// repeats invalid requests could otherwise fill the log.
const minConfirmInterval = 100 * time.Millisecond

// readIndexBatcher lets concurrent callers share one ReadIndex call, and so one log entry. Each
// caller gets the result of the first call that starts after it arrived.
type readIndexBatcher struct {
	readIndex func(context.Context) (uint64, error)
	running   chan struct{} // one-slot lock, held by the caller that runs the batch
	last      time.Time     // start of the last batch; guarded by running

	mu   sync.Mutex
	next *readIndexBatch // the batch that new callers join; not started yet
}

func newReadIndexBatcher(readIndex func(context.Context) (uint64, error)) *readIndexBatcher {
	return &readIndexBatcher{readIndex: readIndex, running: make(chan struct{}, 1)}
}

type readIndexBatch struct {
	done      chan struct{} // closed when the other fields are set
	index     uint64
	err       error
	abandoned bool // the caller that ran the batch was cancelled
}

// get returns the result of a ReadIndex call that started after get was called. Errors: no_leader,
// unavailable.
func (c *readIndexBatcher) get(ctx context.Context) (uint64, error) {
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

func (c *readIndexBatcher) join() *readIndexBatch {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil {
		c.next = &readIndexBatch{done: make(chan struct{})}
	}
	return c.next
}

// run executes a batch unless another caller already has. The caller holds c.running.
func (c *readIndexBatcher) run(ctx context.Context, batch *readIndexBatch) {
	begun := func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.next != batch
	}
	if begun() {
		return
	}
	if wait := minConfirmInterval - time.Since(c.last); wait > 0 && !backoff.Sleep(ctx, wait) {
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

// StillLeads confirms with a quorum that this peer is the leader and returns the read index.
// Concurrent callers share one log entry. Errors: no_leader, unavailable.
func (c *Agreement) StillLeads(ctx context.Context) (uint64, error) { return c.leaderReads.get(ctx) }

// SharedReadIndex is ReadIndex, batched and rate-limited so that it is safe to serve to
// non-members.
func (c *Agreement) SharedReadIndex(ctx context.Context) (uint64, error) {
	return c.sharedReads.get(ctx)
}
