package leading

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/mover"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Intervals of the leader's loops.
const (
	balanceInterval = 500 * time.Millisecond
	expiryInterval  = 5 * time.Second
	versionInterval = 10 * time.Second
	lookInterval    = time.Second
	expiryAtOnce    = 64
	// startDelay gives every peer time to report its clock to a new leader.
	firstReports = 8 * time.Second
)

// Lead runs the leader's loops until ctx is cancelled, which must happen when leadership ends.
func (c *Duties) Lead(ctx context.Context) {
	c.logger.Info("this peer is now the leader")
	if err := c.seats.Found(ctx); err != nil {
		c.logger.Error("cannot record the new cluster in the log", "err", err)
	}
	led := time.Now()
	c.seats.Begin()
	var loops sync.WaitGroup
	loops.Go(func() { backoff.Every(ctx, balanceInterval, func() { c.seats.Balance(ctx, led) }) })
	loops.Go(func() { backoff.Every(ctx, versionInterval, func() { c.agreement.RaiseVersion(ctx) }) })
	loops.Go(func() {
		defer c.clock.NoteExpiry("")
		if backoff.Sleep(ctx, firstReports) {
			backoff.Every(ctx, expiryInterval, func() { c.Expire(ctx) })
		}
	})
	loops.Go(func() { c.WatchStuck(ctx) })
	loops.Go(func() {
		defer c.last.forget()
		backoff.Every(ctx, lookInterval, func() { c.LookForLastCopies(ctx) })
	})
	loops.Go(func() {
		defer c.repairs.see(nil)
		defer c.repairs.short.forget()
		defer c.repairs.unmet.forget()
		defer c.drains.forget()
		defer c.balances.set(nil, nil, "")
		defer c.adoptions.forget()
		c.Mover().Run(ctx)
	})
	loops.Wait()
}

// Mover returns a mover with fresh sources, for one leadership term.
func (c *Duties) Mover() *mover.Mover {
	return mover.New(mover.Budget{Pins: c.cfg.RepairRate, Bytes: c.cfg.RepairBytes, Busy: c.busy}, c.logger,
		newRepair(c), newDoubting(c), newDraining(c), newExcess(c), newMisplaced(c), newAdopting(c), newBalancing(c))
}

// Expire unpins the expired pins. It runs maxParallel unpins at once, so that they share log
// entries without crowding out users. After a failure, the rest is left for the next call.
func (c *Duties) Expire(ctx context.Context) {
	now, wait := c.clock.TimeToExpire()
	if c.clock.NoteExpiry(wait); wait != "" {
		return
	}
	unpinning, ctx := errgroup.WithContext(ctx)
	unpinning.SetLimit(expiryAtOnce)
	err := c.state.Expired(now, func(pin api.Pin) bool {
		unpinning.Go(func() error { return c.expire(ctx, pin, now) })
		return ctx.Err() == nil
	})
	if err != nil {
		c.logger.Error("cannot list expired pins", "err", err)
	}
	if err := unpinning.Wait(); err != nil {
		c.logger.Warn("cannot unpin an expired pin; will retry", "err", err)
	}
}

// unpin removes a pin unless it changed meanwhile. The command is never retried, so it has no request ID.
func (c *Duties) expire(ctx context.Context, pin api.Pin, now time.Time) error {
	_, err := c.agreement.Propose(ctx, state.UnpinCommand{Cid: pin.Cid.Cid, Expect: pin.Revision, At: now})
	switch {
	case err == nil:
		c.logger.Info("pin expired", "cid", pin.Cid, "expire_at", pin.ExpireAt)
	case !errors.Is(err, api.ErrConflict) && !errors.Is(err, api.ErrNotFound):
		return fmt.Errorf("unpin %s: %w", pin.Cid, err)
	}
	return nil
}
