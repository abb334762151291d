package pintracker

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
)

// A fetch that finds no block shows a reason within seconds, long before the attempt fails.
func TestSearchingHasAReason(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.node.fetch = silent
		r.start()
		defer r.stop()
		r.source.pin(nthCid(1), api.ModeRecursive, "dead", self)
		for _, want := range []api.PinReason{"", api.ReasonNoProviders} {
			time.Sleep(2 * time.Second)
			if status := r.status(nthCid(1)); status.Status != api.StatusPinning || status.Reason != want {
				t.Errorf("%+v, want the reason %q", status, want)
			}
		}
	})
}

func TestParkedFetchShowsItsFinding(t *testing.T) {
	const finding = "found 3 providers, none reachable"
	bubble(t, func(t *testing.T, r *rig) {
		c, unsearched, steps := nthCid(1), nthCid(2), make(chan error)
		r.peer = &trackerseam.Peer{Store: trackerseam.Store{Finding: func(root cid.Cid) string {
			return map[cid.Cid]string{c: finding}[root]
		}}}
		r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
			for blocks := uint64(1); pin.Cid.Cid == c; blocks++ {
				select {
				case err := <-steps:
					if err != nil {
						return err
					}
					progress(blocks, blocks)
				case <-ctx.Done():
					return ctx.Err()
				}
			}
			return silent(ctx, pin, progress)
		}
		r.start()
		defer r.stop()
		r.source.pin(c, api.ModeRecursive, "", self)
		r.source.pin(unsearched, api.ModeRecursive, "", self)
		want := func(c cid.Cid, after time.Duration, text string, reason api.PinReason) {
			t.Helper()
			time.Sleep(after)
			if got := r.want(c, api.StatusPinning); got.Error != text || got.Reason != reason || got.AttemptCount == 0 && got.ErrorCode != "" {
				t.Errorf("%+v, want %q and the reason %q", got, text, reason)
			}
		}
		want(c, time.Second, "", "")
		want(c, parkAfter, finding, api.ReasonNoProviders)
		want(unsearched, 0, "", api.ReasonNoProviders)
		steps <- nil
		want(c, time.Second, "", "")
		want(c, parkAfter, finding, "")
		steps <- errors.New("broken")
		settle()
		failed := r.want(c, api.StatusPinError)
		want(c, time.Until(*failed.NextAttempt)+parkAfter+time.Second, finding+"; the last attempt failed: "+failed.Error, failed.Reason)
	})
}
