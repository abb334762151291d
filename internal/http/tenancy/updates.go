package tenancy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Updates removes a pin once the pin that replaces it is stored. See ipfsproxy.Replacements.
type Updates interface {
	Begin(ctx context.Context, old api.Pin, next api.Cid) api.Pin
	Cancel(ctx context.Context, old api.Pin)
	Finish(ctx context.Context, old api.Pin, next api.Cid, timeout time.Duration) string
	// Discard unpins the pins that next replaces.
	Discard(ctx context.Context, next api.Cid) error
}

// Updates returns the Updates for pins as the caller's namespace sees them. Pins that exist only in
// the default namespace go to Deps.Updates. For others, the replacement is recorded in the Raft
// log, and the leader removes the old pin.
func (s *Service) Updates() Updates { return viewUpdates{s} }

type viewUpdates struct{ service *Service }

func (u viewUpdates) Begin(ctx context.Context, old api.Pin, next api.Cid) api.Pin {
	if old.Claimed {
		return old
	}
	return u.service.updates.Begin(ctx, old, next)
}

func (u viewUpdates) Cancel(ctx context.Context, old api.Pin) {
	if !old.Claimed {
		u.service.updates.Cancel(ctx, old)
	}
}

func (u viewUpdates) Discard(ctx context.Context, next api.Cid) error {
	if api.CallerOf(ctx).In() != api.DefaultNamespace {
		return nil
	}
	return u.service.updates.Discard(ctx, next)
}

// removalPoll is how often Finish checks whether the leader has removed the old claims.
const removalPoll = 20 * time.Millisecond

func (u viewUpdates) Finish(ctx context.Context, old api.Pin, next api.Cid, timeout time.Duration) string {
	s := u.service
	if !old.Claimed {
		return s.updates.Finish(ctx, old, next, timeout)
	}
	now, err := s.Allocation(ctx, old.Cid)
	if err == nil && !now.Timestamp.Equal(old.Timestamp) {
		return fmt.Sprintf("%s was changed in the meantime and stays pinned; unpin it if it is not needed", old.Cid)
	}
	if _, err := s.Allocation(ctx, next); errors.Is(err, api.ErrNotFound) {
		return fmt.Sprintf("%s stays pinned because %s is no longer pinned", old.Cid, next)
	}
	if err == nil {
		_, err = s.Unpin(ctx, api.UnpinRequest{Cid: old.Cid, After: &api.ClaimID{Cid: next}})
	}
	for end := time.Now().Add(timeout); err == nil; _, err = s.Allocation(ctx, old.Cid) {
		if !time.Now().Before(end) || !backoff.Sleep(ctx, removalPoll) {
			return fmt.Sprintf("%s stays pinned until %s is complete, which may need its blocks", old.Cid, next)
		}
	}
	if errors.Is(err, api.ErrNotFound) {
		return ""
	}
	return fmt.Sprintf("%s may still be pinned: %v", old.Cid, err)
}
