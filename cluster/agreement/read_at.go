package agreement

import (
	"context"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// readWait is how long a read waits for this peer to catch up, unless its
// context ends before.
const readWait = 10 * time.Second

// ReadAt returns once reads of this peer show what a request asks for, and the
// log index that they show at least: everything up to there, perhaps more.
// Errors: no_leader, and unavailable when this peer does not get there in time;
// another one may.
func (c *Agreement) ReadAt(ctx context.Context, at api.ReadPoint) (uint64, error) {
	if at == (api.ReadPoint{}) {
		c.CatchUp(ctx)
		return c.state.Applied(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, readWait)
	defer cancel()
	if at.Consistent {
		if err := c.Barrier(ctx); err != nil {
			return 0, err
		}
	}
	if at.Index > c.state.Applied() {
		if err := c.log.WaitApplied(ctx, at.Index); err != nil {
			return 0, api.Errorf(api.CodeUnavailable, "this peer has not reached index %d; ask again, or another peer: %w", at.Index, err)
		}
	}
	return c.state.Applied(), nil
}

// ReadIndex is the index that a read must reach to see everything that was
// acknowledged before it.
func (c *Agreement) ReadIndex(ctx context.Context) (uint64, error) {
	index, err := onLeader(ctx, c, c.log.ReadIndex, func(ctx context.Context, leader peer.ID) (uint64, error) { return c.remote.ReadIndex(ctx, leader) })
	if errors.Is(err, context.DeadlineExceeded) {
		return 0, api.Errorf(api.CodeUnavailable, "the request timed out before the leader confirmed that this peer is up to date: %w", context.DeadlineExceeded)
	}
	return index, err
}

// Barrier returns once this peer's pinset contains everything that was
// acknowledged, by any peer, before the call. Errors: no_leader, unavailable.
func (c *Agreement) Barrier(ctx context.Context) error {
	index, err := c.ReadIndex(ctx)
	if err != nil {
		return err
	}
	return c.log.WaitApplied(ctx, index)
}

// SawWrite remembers an index for later reads through this peer.
func (c *Agreement) SawWrite(index uint64) {
	for {
		old := c.written.Load()
		if index <= old || c.written.CompareAndSwap(old, index) {
			return
		}
	}
}

// catchUpWait is longer than raft's longest pause before it talks again to a
// follower that was away (10.24 s).
const catchUpWait = 12 * time.Second

// CatchUp waits until this peer has applied what was written through it: a
// follower learns of a commit a little after the leader, and one that has just
// come back some seconds after it.
func (c *Agreement) CatchUp(ctx context.Context) {
	index := c.written.Load()
	if index <= c.state.Applied() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	_ = c.log.WaitApplied(ctx, index) // late is better than never: answer from what is here
}
