package naming

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// grace is the time of a reservation, and the least that a released claim stays. It exceeds checkInterval, so a
// claim that is released and published at the same time is made permanent again before it expires.
const grace = 2 * time.Minute

// reserve pins a future target. It lists the CID in the record first, so that a crash leaves no claim that
// nothing would release.
func (l *Leader) reserve(ctx context.Context, e entry, c api.Cid) error {
	if len(e.Value.Holds) >= maxHolds/2 { // the renewer is behind
		if err := l.release(ctx, e); err != nil && len(e.Value.Holds) >= maxHolds {
			return err
		}
	}
	claims := l.claimsOf(e)
	claim, _, err := claims.get(c)
	if err != nil {
		return err
	}
	reserveUntil := func(end time.Time) error {
		_, err := l.update(ctx, e, "", func(r *record) error {
			if r.findHold(c) == nil && len(r.Holds) >= maxHolds {
				return api.Errorf(api.CodeUnavailable, "too many publications of %s were interrupted; try again in %s", r.Label, grace)
			}
			r.hold(c, claim.Options.ExpireAt).Reserved = end
			return nil
		})
		return err
	}
	if err := reserveUntil(l.now().Add(grace)); err != nil {
		return err
	}
	if err = claims.pin(ctx, c); api.CodeOf(err) == api.CodeOverQuota && l.releaseUnfetched(ctx, e, c) {
		err = claims.pin(ctx, c)
	}
	if isRefusal(err) {
		_ = reserveUntil(time.Time{}) // otherwise the reservation times out
	}
	return err
}

// releaseUnfetched releases the superseded targets that are still without a copy, so that their claims can yield to
// that on next. It reports whether it did.
func (l *Leader) releaseUnfetched(ctx context.Context, e entry, next api.Cid) bool {
	e, err := l.update(ctx, e, "", func(r *record) error {
		before := len(r.Pending)
		r.Pending = slices.DeleteFunc(r.Pending, func(target api.Path) bool {
			if target == r.Path || !rootOf(target).Defined() || rootOf(target) == next {
				return false
			}
			claim, _, _ := l.claimsOf(e).get(rootOf(target)) // after an error the target stays
			return claim.Pending
		})
		if len(r.Pending) == before {
			return errNoneUnfetched
		}
		return nil
	})
	return err == nil && l.release(ctx, e) == nil
}

var errNoneUnfetched = errors.New("the name has no superseded target without a copy")

// release gives the claims that a name no longer needs an expiry, and then drops their holds.
func (l *Leader) release(ctx context.Context, e entry) (failure error) {
	ctx = asCluster(ctx, e.Namespace)
	var released []hold
	for _, h := range e.Value.Holds {
		if e.Value.needs(h.Cid) || h.Reserved.After(l.now()) {
			continue
		}
		if err := l.claimsOf(e).expire(ctx, h.Cid, later(h.Until, l.now().Add(grace))); err != nil {
			failure = fmt.Errorf("cannot set the expiry of the earlier target %s: %w", h.Cid, err)
			continue
		}
		released = append(released, h)
	}
	if len(released) == 0 {
		return failure
	}
	_, err := l.update(ctx, e, "", func(r *record) error {
		r.Holds = slices.DeleteFunc(r.Holds, func(h hold) bool { return !r.needs(h.Cid) && slices.Contains(released, h) })
		return nil
	})
	return cmp.Or(failure, err)
}

// repin restores the claims that a name needs, for example after a forced unpin.
func (l *Leader) repin(ctx context.Context, e entry) (failure error) {
	for _, h := range e.Value.Holds {
		if !e.Value.needs(h.Cid) {
			continue
		}
		if err := l.claimsOf(e).keep(ctx, h.Cid); err != nil {
			failure = fmt.Errorf("cannot pin the target %s: %w", h.Cid, err)
		}
	}
	return failure
}

// forget deletes the record of a removed name once nothing depends on it.
func (l *Leader) forget(ctx context.Context, e entry) error {
	if !e.Value.Removed || len(e.Value.Holds) > 0 || e.Value.ValidUntil.After(l.now()) {
		return nil
	}
	if err := l.store.RemoveEntry(ctx, e); !errors.Is(err, api.ErrConflict) {
		return err
	}
	return nil
}
