package expiry

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/allowance"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	interval    = 5 * time.Second
	maxParallel = 64
	startDelay  = 8 * time.Second // gives every peer time to report its clock to a new leader
)

// The actions of an expiry in the audit log.
const (
	actionExpire      = "expire"
	actionTrashExpire = "trash_expire"
)

// Claims removes claims, the namespaces' requests to pin a CID.
type Claims interface {
	// RemoveClaim removes a claim unless it has changed, and records action in the audit log.
	RemoveClaim(ctx context.Context, claim api.Claim, action string) (removed bool, err error)
	// Restoring reports whether claims are being restored from a backup.
	Restoring() bool
}

// Expirer removes expired pins, claims, tokens and audit records on the leader.
type Expirer struct {
	Claims         Claims
	Allowance      *allowance.Allowance // nil if there are only plain pins
	AuditRetention time.Duration        // audit records are kept for ever unless it is positive

	State     *state.Pinset
	Agreement *agreement.Agreement
	Clock     *peers.Clock
	Logger    *slog.Logger
}

// Run removes expired pins, tokens and audit records periodically until ctx is cancelled.
func (e *Expirer) Run(ctx context.Context) {
	defer e.Clock.NoteExpiry("")
	if !backoff.Sleep(ctx, startDelay) {
		return
	}
	worker.Run(ctx,
		worker.Periodic("expiry", interval, e.Expire),
		worker.Periodic("housekeeping", housekeepingInterval, func(ctx context.Context) error {
			err := e.housekeep(ctx)
			if err != nil {
				e.Logger.Log(ctx, agreement.FailureLevel(ctx, err, slog.LevelWarn), "cannot remove expired records; will retry", "err", err)
			}
			return err
		}),
	)
}

// Expire unpins the expired pins. It runs maxParallel unpins at once, so that they share log
// entries without crowding out users. After a failure, the rest is left for the next call.
func (e *Expirer) Expire(ctx context.Context) error {
	now, wait := e.Clock.TimeToExpire()
	if e.Clock.NoteExpiry(wait); wait != "" {
		return errors.New(wait)
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxParallel)
	err := e.eachExpired(ctx, now, func(claim api.Claim) { group.Go(func() error { return e.remove(ctx, claim) }) })
	if err != nil {
		e.Logger.Error("cannot list expired pins", "err", err)
	}
	if err := group.Wait(); err != nil {
		e.Logger.Warn("cannot unpin an expired pin; will retry", "err", err)
		return err
	}
	return err
}
