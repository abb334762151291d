package agreement

import (
	"context"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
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
		if err := c.awaitPinset(ctx); err != nil {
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

// refreshTimeout bounds how long Refresh waits for a leader that this peer knows and that does not answer.
const refreshTimeout = 2 * time.Second

// Refresh is a consistent read for callers that prefer a stale pinset to an error (INV-MINE). It does not wait
// for an election, and reports whether the local pinset has every write that was acknowledged before the call.
func (c *Agreement) Refresh(ctx context.Context) bool {
	leaderless := func() bool {
		_, known := c.deps.Log.Leader()
		return !known
	}
	if leaderless() {
		return false
	}
	_, err := callUntil(ctx, leaderless, func(ctx context.Context) (uint64, error) {
		asking, cancel := context.WithTimeout(ctx, refreshTimeout)
		defer cancel()
		index, err := c.pinsetIndex(asking)
		if err != nil || index <= c.deps.State.Applied() {
			return index, err
		}
		applying, cancel := context.WithTimeout(ctx, catchUpTimeout)
		defer cancel()
		return index, c.deps.Log.WaitApplied(applying, index)
	})
	return err == nil
}

// pinsetIndex returns an index that covers every acknowledged change of the pinset or the membership.
func (c *Agreement) pinsetIndex(ctx context.Context) (uint64, error) {
	if c.deps.Reads == nil {
		return c.ReadIndex(ctx)
	}
	return c.indexFromLeader(ctx, c.deps.Reads.Index, func(ctx context.Context, _ peer.ID) (uint64, error) { return c.deps.Reads.Index(ctx) })
}

// awaitPinset waits until the local pinset contains every write that any peer acknowledged before the
// call (INV-LINEAR). Unlike Barrier, it writes nothing and does not wait for entries that leave the
// pinset and the membership as they are.
func (c *Agreement) awaitPinset(ctx context.Context) error {
	index, err := c.pinsetIndex(ctx)
	if err != nil {
		return err
	}
	return c.deps.Log.WaitApplied(ctx, index)
}

// ReadIndex returns the log index that a read must reach to see every write acknowledged so far. The
// leader commits an empty entry for it.
func (c *Agreement) ReadIndex(ctx context.Context) (uint64, error) {
	remote := func(ctx context.Context, leader peer.ID) (uint64, error) { return c.deps.Remote.ReadIndex(ctx, leader) }
	return c.indexFromLeader(ctx, c.deps.Log.ReadIndex, remote)
}

func (c *Agreement) indexFromLeader(ctx context.Context, here func(context.Context) (uint64, error),
	there func(context.Context, peer.ID) (uint64, error)) (uint64, error) {
	index, err := onLeader(ctx, c, here, there)
	if errors.Is(err, context.DeadlineExceeded) {
		return 0, api.Errorf(api.CodeUnavailable, "the request timed out before the leader confirmed that this peer is up to date: %w",
			context.DeadlineExceeded)
	}
	return index, err
}

// Barrier waits until the local pinset contains every write that any peer acknowledged before the
// call. It commits an empty entry, so it also proves that the cluster can write; ReadAt is cheaper.
// Errors: no_leader, unavailable.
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

// StillLeads confirms with a quorum that this peer is the leader and returns the read index.
// Concurrent callers share one log entry. Errors: no_leader, unavailable.
func (c *Agreement) StillLeads(ctx context.Context) (uint64, error) { return c.leaderReads.Get(ctx) }

// SharedReadIndex is ReadIndex, batched and rate-limited so that it is safe to serve to
// non-members.
func (c *Agreement) SharedReadIndex(ctx context.Context) (uint64, error) {
	return c.sharedReads.Get(ctx)
}
