package agreement

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Ask runs a request on the leader: it calls the function here if this peer leads, and the function
// there otherwise. It retries for up to LeaderWait, so the request must be idempotent; writes carry
// a request ID for that.
//
// If an attempt may have been applied, a later failure is reported as unknown_outcome. The error
// codes listed in certain are exempt: the log remembers results by request ID, so these rejections
// are definite.
func Ask[In, Out any](ctx context.Context, c *Agreement, in In, here func(context.Context, In) (Out, error),
	there func(context.Context, peer.ID, In) (Out, error), certain ...api.Code) (Out, error) {
	return onLeader(ctx, c,
		func(ctx context.Context) (Out, error) { return here(ctx, in) },
		func(ctx context.Context, leader peer.ID) (Out, error) { return there(ctx, leader, in) }, certain...)
}

// Tell runs a request that has no result on the leader, with the same retries as Ask.
func Tell[In any](ctx context.Context, c *Agreement, in In, here func(context.Context, In) error,
	there func(context.Context, peer.ID, In) error) error {
	_, err := onLeader(ctx, c,
		func(ctx context.Context) (struct{}, error) { return struct{}{}, here(ctx, in) },
		func(ctx context.Context, leader peer.ID) (struct{}, error) { return struct{}{}, there(ctx, leader, in) })
	return err
}

func onLeader[T any](ctx context.Context, c *Agreement, here func(context.Context) (T, error),
	there func(context.Context, peer.ID) (T, error), certain ...api.Code) (T, error) {
	var result T
	var err error
	ambiguous := false
	deadline := time.Now().Add(c.deps.LeaderWait)
	for retry := backoff.New(20*time.Millisecond, 500*time.Millisecond); ; {
		leader, known := c.deps.Log.Leader()
		switch {
		case !known:
			err = api.Errorf(api.CodeNoLeader,
				"the cluster has no leader: a majority of the voters must be reachable; check them with 'cluster-ctl peers ls'")
		case leader == c.deps.Self:
			result, err = here(ctx)
		default:
			result, err = forward(ctx, c, leader, there)
		}
		switch code := api.CodeOf(err); code {
		case api.CodeNoLeader:
		case api.CodeUnavailable, api.CodeUnknownOutcome:
			ambiguous = true
		default:
			if err == nil || !ambiguous || slices.Contains(certain, code) {
				return result, err
			}
			// This attempt was rejected, but an earlier one may have been applied.
			return result, Unknown(err)
		}
		if time.Now().Add(retry.Next()).After(deadline) || !retry.Wait(ctx) {
			break
		}
	}
	return result, finalError(ctx, err, ambiguous)
}

// finalError returns the error of a request that will not be retried again. last is the error of
// the last attempt; ambiguous means that some attempt may have been applied.
func finalError(ctx context.Context, last error, ambiguous bool) error {
	switch expired := errors.Is(ctx.Err(), context.DeadlineExceeded); {
	case expired && ambiguous:
		return Unknown(ctx.Err()) // last only says where the deadline interrupted the attempt
	case expired:
		return api.Errorf(api.CodeNoLeader, "the request timed out, and nothing was changed: %w", last)
	case ambiguous && !errors.Is(last, api.ErrUnknownOutcome):
		return Unknown(last)
	}
	return last
}

// Leads returns a no_leader error unless this peer is the leader.
func (c *Agreement) Leads() error {
	if !c.deps.Log.IsLeader() {
		return NotLeader()
	}
	return nil
}

// Unknown wraps err as unknown_outcome: the change may or may not have been applied.
func Unknown(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return api.Errorf(api.CodeUnknownOutcome,
			"the request timed out; the change may or may not have been made, and it is safe to retry: %w", err)
	}
	return api.Errorf(api.CodeUnknownOutcome,
		"the leader was lost during the request; the change may or may not have been made, and it is safe to retry: %w", err)
}

// leaderPollInterval is how often a forwarded request checks for a new leader.
const leaderPollInterval = 100 * time.Millisecond

// forward calls the leader and cancels the call when another peer becomes leader. A call to a dead
// or partitioned machine would otherwise take long to fail.
func forward[T any](ctx context.Context, c *Agreement, leader peer.ID, there func(context.Context, peer.ID) (T, error)) (T, error) {
	replaced := func() bool {
		now, known := c.deps.Log.Leader()
		return known && now != leader
	}
	return callUntil(ctx, replaced, func(ctx context.Context) (T, error) { return there(ctx, leader) })
}

// callUntil runs call, and cancels it once futile returns true.
func callUntil[T any](ctx context.Context, futile func() bool, call func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// Most calls end before the first check, and so start no goroutine.
	watched := make(chan struct{})
	watch := time.AfterFunc(leaderPollInterval, func() {
		defer close(watched)
		for again := true; again; again = backoff.Sleep(ctx, leaderPollInterval) {
			if futile() {
				cancel()
			}
		}
	})
	defer func() {
		if !watch.Stop() {
			cancel()
			<-watched
		}
	}()
	return call(ctx)
}
