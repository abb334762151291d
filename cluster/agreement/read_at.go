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

// ReadAt waits until local reads satisfy at and returns the applied log index. Errors: no_leader;
// unavailable if this peer does not catch up in time.
func (c *Agreement) ReadAt(ctx context.Context, at api.ReadPoint) (uint64, error) {
	if at == (api.ReadPoint{}) {
		c.CatchUp(ctx)
		return c.state.Applied(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	if at.Consistent {
		if err := c.Barrier(ctx); err != nil {
			return 0, err
		}
	}
	if at.Index > c.state.Applied() {
		if err := c.log.WaitApplied(ctx, at.Index); err != nil {
			return 0, api.Errorf(api.CodeUnavailable, "this peer has not reached index %d; retry, or use another peer: %w", at.Index, err)
		}
	}
	return c.state.Applied(), nil
}

// ReadIndex returns the log index that a read must reach to see every write acknowledged so far.
func (c *Agreement) ReadIndex(ctx context.Context) (uint64, error) {
	index, err := onLeader(ctx, c, c.log.ReadIndex, func(ctx context.Context, leader peer.ID) (uint64, error) { return c.remote.ReadIndex(ctx, leader) })
	if errors.Is(err, context.DeadlineExceeded) {
		return 0, api.Errorf(api.CodeUnavailable, "the request timed out before the leader confirmed that this peer is up to date: %w", context.DeadlineExceeded)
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
	return c.log.WaitApplied(ctx, index)
}

// SawWrite records the index of a write made through this peer, for CatchUp.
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
	if index <= c.state.Applied() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	_ = c.log.WaitApplied(ctx, index) // on timeout, serve the local state
}
