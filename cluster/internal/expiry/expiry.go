package expiry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	interval    = 5 * time.Second
	maxParallel = 64
	startDelay  = 8 * time.Second // gives every peer time to report its clock to a new leader
)

// Expirer unpins expired pins on the leader.
type Expirer struct {
	State     *state.Pinset
	Agreement *agreement.Agreement
	Clock     *peers.Clock
	Logger    *slog.Logger
}

// Run calls Expire periodically until ctx is cancelled.
func (e *Expirer) Run(ctx context.Context) {
	defer e.Clock.NoteExpiry("")
	if backoff.Sleep(ctx, startDelay) {
		backoff.Every(ctx, interval, func() { e.Expire(ctx) })
	}
}

// Expire unpins the expired pins. It runs maxParallel unpins at once, so that they share log
// entries without crowding out users. After a failure, the rest is left for the next call.
func (e *Expirer) Expire(ctx context.Context) {
	now, wait := e.Clock.TimeToExpire()
	if e.Clock.NoteExpiry(wait); wait != "" {
		return
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxParallel)
	err := e.State.Expired(now, func(pin api.Pin) bool {
		group.Go(func() error { return e.unpin(ctx, pin, now) })
		return ctx.Err() == nil
	})
	if err != nil {
		e.Logger.Error("cannot list expired pins", "err", err)
	}
	if err := group.Wait(); err != nil {
		e.Logger.Warn("cannot unpin an expired pin; will retry", "err", err)
	}
}

// unpin removes a pin unless it changed meanwhile. The command is never retried, so it has no request ID.
func (e *Expirer) unpin(ctx context.Context, pin api.Pin, now time.Time) error {
	_, err := e.Agreement.Propose(ctx, state.UnpinCommand{Cid: pin.Cid.Cid, Expect: pin.Revision, At: now})
	switch {
	case err == nil:
		e.Logger.Info("pin expired", "cid", pin.Cid, "expire_at", pin.ExpireAt)
	case !errors.Is(err, api.ErrConflict) && !errors.Is(err, api.ErrNotFound):
		return fmt.Errorf("unpin %s: %w", pin.Cid, err)
	}
	return nil
}
