package agreement

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Ask has a request carried out by the leader: here if that is this peer, and
// there otherwise. A request may be repeated: it carries an id, so the second of
// two returns the first one's result. It gives up after LeaderWait, and then says
// unknown_outcome if the request may have been carried out. So does it for the
// refusal of a later attempt, unless the code is one of those that are certain:
// the log remembers them by the id.
func Ask[In, Out any](ctx context.Context, c *Agreement, in In, here func(context.Context, In) (Out, error), there func(context.Context, peer.ID, In) (Out, error), certain ...api.Code) (Out, error) {
	return onLeader(ctx, c,
		func(ctx context.Context) (Out, error) { return here(ctx, in) },
		func(ctx context.Context, leader peer.ID) (Out, error) { return there(ctx, leader, in) }, certain...)
}

// Tell is Ask for what has no answer.
func Tell[In any](ctx context.Context, c *Agreement, in In, here func(context.Context, In) error, there func(context.Context, peer.ID, In) error) error {
	_, err := onLeader(ctx, c,
		func(ctx context.Context) (struct{}, error) { return struct{}{}, here(ctx, in) },
		func(ctx context.Context, leader peer.ID) (struct{}, error) { return struct{}{}, there(ctx, leader, in) })
	return err
}

func onLeader[T any](ctx context.Context, c *Agreement, here func(context.Context) (T, error), there func(context.Context, peer.ID) (T, error), certain ...api.Code) (T, error) {
	var result T
	var err error
	ambiguous := false
	patience := time.Now().Add(c.leaderWait)
	for again := backoff.New(20*time.Millisecond, 500*time.Millisecond); ; {
		leader, known := c.log.Leader()
		switch {
		case !known:
			err = api.Errorf(api.CodeNoLeader, "the cluster has no leader now: a majority of its voters must be reachable; 'cluster-ctl peers ls' shows who is")
		case leader == c.self:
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
			// This attempt was refused; an earlier one may have been carried out.
			return result, Unknown(err)
		}
		if time.Now().Add(again.Next()).After(patience) || !again.Wait(ctx) {
			break
		}
	}
	return result, gaveUp(ctx, err, ambiguous)
}

// gaveUp returns the error of a request that is not retried again. last is the error of its last
// attempt; ambiguous says that some attempt may have been carried out.
func gaveUp(ctx context.Context, last error, ambiguous bool) error {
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

// Leads refuses with no_leader where another peer has to be asked.
func (c *Agreement) Leads() error {
	if !c.log.IsLeader() {
		return NotLeader()
	}
	return nil
}

// Unknown says that a change may or may not have been made.
func Unknown(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return api.Errorf(api.CodeUnknownOutcome, "the request timed out; the change may or may not have been made, and it is safe to ask again: %w", err)
	}
	return api.Errorf(api.CodeUnknownOutcome, "the leader was lost while it worked on this; the change may or may not have been made, and it is safe to ask again: %w", err)
}

// leaderPoll is how often a forwarded request looks who leads.
const leaderPoll = 100 * time.Millisecond

// forward asks the leader, and gives up on it when the log knows another one:
// of a machine that is dead or cut off nobody would say so for a long time.
func forward[T any](ctx context.Context, c *Agreement, leader peer.ID, there func(context.Context, peer.ID) (T, error)) (T, error) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for backoff.Sleep(ctx, leaderPoll) {
			if now, known := c.log.Leader(); known && now != leader {
				cancel()
			}
		}
	})
	defer watching.Wait()
	defer cancel()
	return there(ctx, leader)
}
