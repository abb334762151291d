package pintracker

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
)

func TestStatusExplainsSourceGateways(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const problems = "source gateway 1 answered 404 Not Found"
		r.node.fetch = func(ctx context.Context, _ api.Pin, _ func(blocks, bytes uint64)) error {
			<-ctx.Done()
			return fmt.Errorf("fetch: %w", sourcegateway.Explain(ctx.Err(), problems))
		}
		c := nthCid(1)
		r.source.pin(c, api.ModeRecursive, "", self)
		r.start()
		defer r.stop()
		for began := time.Now(); r.status(c).Error == "" && time.Since(began) < time.Hour; {
			time.Sleep(time.Second)
		}
		if got := r.status(c); !strings.HasSuffix(got.Error, "no reachable peer has the content; "+problems) || got.Reason != api.ReasonNoProviders {
			t.Errorf("%+v", got)
		}
	})
}

func TestWaitingForALookupIsNoFailure(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const finding = "found 3 providers, none reachable"
		began := time.Now()
		r.node.fetch = func(ctx context.Context, _ api.Pin, _ func(blocks, bytes uint64)) error {
			if <-ctx.Done(); time.Since(began) < time.Hour {
				return trackerseam.Lookup{Queued: true}.Explain(ctx.Err())
			}
			return trackerseam.Lookup{Finding: finding}.Explain(ctx.Err())
		}
		c := nthCid(1)
		r.source.pin(c, api.ModeRecursive, "", self)
		r.start()
		defer r.stop()
		for r.status(c).Error == "" && time.Since(began) < 2*time.Hour {
			time.Sleep(time.Second)
		}
		got := r.status(c)
		if time.Since(began) < time.Hour || got.AttemptCount != 1 || got.Reason != api.ReasonNoProviders || !strings.HasSuffix(got.Error, "; "+finding) {
			t.Errorf("after %s: %+v", time.Since(began), got)
		}
	})
}

// More pins wait for a slow gateway than may be parked.
func TestSlowSourceGatewayGetsItsTime(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.Workers, r.peer = 2, &trackerseam.Peer{SourceTimeout: sourcegateway.Timeout}
		var cancelled atomic.Int64
		r.node.small = func(api.Pin) bool { return true }
		r.node.fetch = func(ctx context.Context, _ api.Pin, _ func(blocks, bytes uint64)) error {
			err := takeTime(ctx, 30*time.Second)
			if err != nil {
				cancelled.Add(1)
			}
			return err
		}
		for n := range 100 {
			r.source.pin(nthCid(n), api.ModeRecursive, "", self)
		}
		r.start()
		defer r.stop()
		time.Sleep(5 * time.Minute)
		if pinned := len(r.all(api.StatusQuery{Filter: api.StatusPinned})); pinned != 100 || cancelled.Load() > 0 {
			t.Errorf("%d are pinned, and %d fetches were cancelled", pinned, cancelled.Load())
		}
	})
}
