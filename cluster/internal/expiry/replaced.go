package expiry

import (
	"context"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	replacedInterval = 500 * time.Millisecond
	// replacedPerNamespace is how many replaced claims of one namespace a round checks.
	replacedPerNamespace = 128
	// replacedIdleFactor is the pause after a round, as a multiple of the time that listing the claims took.
	replacedIdleFactor = 20
)

// Statuses queries peers for the status of pins.
type Statuses interface {
	StatusOf(context.Context, []api.Pin, api.StatusQuery) []api.GlobalPinInfo
}

// Replacer removes claims whose replacement is complete or gone, during one leadership term. The caller
// sets all exported fields.
type Replacer struct {
	State    *state.Pinset
	Claims   Claims
	Statuses Statuses
	Logger   *slog.Logger

	skip map[string]int // how many claims of each namespace earlier rounds have checked
}

// Run checks the replaced claims periodically until ctx is cancelled.
func (r *Replacer) Run(ctx context.Context) {
	for wait := replacedInterval; backoff.Sleep(ctx, wait); {
		start := time.Now()
		replaced, err := r.next()
		if wait = max(replacedInterval, replacedIdleFactor*time.Since(start)); err == nil {
			err = r.removeDone(ctx, replaced)
		}
		if err != nil {
			r.Logger.Log(ctx, agreement.FailureLevel(ctx, err, slog.LevelWarn), "cannot unpin a replaced pin; will retry", "err", err)
		}
	}
}

// next returns the next batch of claims that wait for their replacement, taking each namespace's in turn.
func (r *Replacer) next() (out []api.Claim, err error) {
	if !r.State.HasClaims() {
		return nil, nil
	}
	seen, skip := map[string]int{}, map[string]int{}
	for claim, err := range r.State.ReplacedClaims() {
		if err != nil {
			return nil, err
		}
		switch position, first := seen[claim.Namespace], r.skip[claim.Namespace]; {
		case position >= first+replacedPerNamespace:
			skip[claim.Namespace] = first + replacedPerNamespace
		case position >= first:
			out = append(out, claim)
		}
		seen[claim.Namespace]++
	}
	r.skip = skip
	return out, nil
}

// replacement is a replaced claim with its pin, and the claim that replaces it with its holders.
type replacement struct {
	claim     api.Claim
	old, next api.Pin
}

// removeDone removes the replaced claims whose replacement has enough complete copies or is gone.
func (r *Replacer) removeDone(ctx context.Context, replaced []api.Claim) error {
	var done []api.Claim
	var open []replacement
	var pins []api.Pin
	for _, claim := range replaced {
		old, _, err := r.State.Get(claim.ID.Cid.Cid)
		if err != nil {
			return err
		}
		set, err := claims.ReadOwn(r.State, claim.Namespace, claim.ReplacedBy.Cid)
		if err != nil {
			return err
		}
		switch next, exists := set.Find(claim.Namespace, claim.ReplacedBy.Key); {
		case !exists && !r.Claims.Restoring():
			done = append(done, claim)
		case exists && !next.Pending: // until its size is known, the replacement may exceed the quota
			open, pins = append(open, replacement{claim, old, set.AsPin(next)}), append(pins, old, set.Pin)
		}
	}
	infos := r.statusesOf(ctx, pins)
	for _, one := range open {
		if countCopies(infos[one.next.Cid], one.next.Mode).complete >= one.needed(countCopies(infos[one.old.Cid], one.claim.Options.Mode)) {
			done = append(done, one.claim)
		}
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxParallel)
	for _, claim := range done {
		group.Go(func() error {
			_, err := r.Claims.RemoveClaim(ctx, claim, "replaced")
			return err
		})
	}
	return group.Wait()
}

// copies counts the holders of a pin that have a complete copy, and those that do not answer.
type copies struct{ complete, unreachable int }

func countCopies(info api.GlobalPinInfo, mode api.PinMode) (n copies) {
	for _, short := range info.PeerMap {
		switch short.AtDepth(mode).Trusted() {
		case api.StatusPinned:
			n.complete++
		case api.StatusClusterError:
			n.unreachable++
		}
	}
	return n
}

func (r *Replacer) statusesOf(ctx context.Context, pins []api.Pin) map[api.Cid]api.GlobalPinInfo {
	out := map[api.Cid]api.GlobalPinInfo{}
	var distinct []api.Pin
	for _, pin := range pins {
		if _, seen := out[pin.Cid]; !seen && pin.Revision != 0 {
			out[pin.Cid], distinct = api.GlobalPinInfo{}, append(distinct, pin)
		}
	}
	for _, info := range r.Statuses.StatusOf(ctx, distinct, api.StatusQuery{}) {
		out[info.Cid] = info
	}
	return out
}

// needed returns how many complete copies the new pin must have: its minimum, and as many as the old one
// may have, unless it asks for fewer. Holders of the new pin may need the blocks of the old one.
func (one replacement) needed(old copies) int {
	want := old.complete + old.unreachable
	if !one.next.IsEverywhere() {
		want = min(want, one.next.ReplicationFactorMax)
	}
	if len(one.next.Allocations) > 0 {
		want = min(want, len(one.next.Allocations))
	}
	return max(want, one.next.Needed())
}
