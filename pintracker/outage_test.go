package pintracker

import (
	"context"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

var errNotOpen = api.Errorf(api.CodeUnavailable, "the IPFS node is not open")

// An outage of hours fails no pin and causes no request per pin, and work resumes at once
// afterwards. An embedded node that is opening reports only that it is unavailable.
func TestNodeOutage(t *testing.T) {
	for _, c := range []struct {
		name  string
		gone  error
		knows error // what RepoID returns at first
	}{
		{name: "one that runs elsewhere", gone: api.Errorf(api.CodeUnavailable, "the node %w: connection refused", api.ErrNodeAway)},
		{name: "one that opens", gone: errNotOpen, knows: errNotOpen},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				asked, outage := 0, false // guarded by the node's mu
				answer := func() error {
					if asked++; outage {
						return c.gone
					}
					return nil
				}
				r.node.fetch = func(context.Context, api.Pin, func(blocks, bytes uint64)) error {
					r.node.mu.Lock()
					defer r.node.mu.Unlock()
					return answer()
				}
				r.node.unpinErr = func(cid.Cid) error { return answer() }
				turn := func(is bool, err error) {
					r.node.mu.Lock()
					defer r.node.mu.Unlock()
					asked, outage, r.node.away = 0, is, err
				}
				r.source.pin(nthCid(0), api.ModeRecursive, "", self)
				r.start()
				defer r.stop()
				settle()
				r.want(nthCid(0), api.StatusPinned)

				turn(true, c.knows)
				r.source.unpin(nthCid(0))
				const pins = 300
				for i := range pins {
					r.source.pin(nthCid(1+i), api.ModeRecursive, "", self)
				}
				time.Sleep(2 * time.Second)
				turn(true, c.gone)
				time.Sleep(4 * time.Hour)
				if r.node.mu.Lock(); asked > 2*32 {
					t.Errorf("the node was asked %d times", asked)
				}
				r.node.mu.Unlock()
				if failed := r.all(api.StatusQuery{Filter: api.StatusError}); len(failed) > 0 {
					t.Errorf("%d failed, such as %+v", len(failed), failed[0])
				}
				if waiting := r.status(nthCid(1)); waiting.Reason != api.ReasonNodeDown || waiting.AttemptCount != 0 {
					t.Errorf("a pin that waits says %+v", waiting)
				}
				turn(false, nil)
				time.Sleep(2*outagePollInterval + time.Second)
				if pinned := r.all(api.StatusQuery{Filter: api.StatusPinned}); len(pinned) != pins || pinned[0].Reason != "" || pinned[0].Error != "" {
					t.Errorf("when it is back %d are pinned, such as %+v", len(pinned), pinned[:1])
				}
				if r.node.has(nthCid(0)) != "" {
					t.Error("when it is back, what was unpinned is still there")
				}
			})
		})
	}
}

// A pin whose requests abort while the node is available fails normally and blocks no other pin.
func TestFailureWithoutOutage(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.Workers = 2
		bad := nthCid(0)
		r.node.fetch = func(_ context.Context, pin api.Pin, _ func(blocks, bytes uint64)) error {
			if pin.Cid.Cid == bad {
				return api.Errorf(api.CodeUnavailable, "the node %w: its answer ended early", api.ErrNodeAway)
			}
			return nil
		}
		r.source.pin(bad, api.ModeRecursive, "", self)
		r.start()
		defer r.stop()
		settle()
		for i := range 100 {
			r.source.pin(nthCid(1+i), api.ModeRecursive, "", self)
		}
		time.Sleep(time.Second)
		if pinned := r.all(api.StatusQuery{Filter: api.StatusPinned}); len(pinned) != 100 {
			t.Errorf("%d others are pinned", len(pinned))
		}
		time.Sleep(2 * outageDetectTimeout)
		if r.status(bad).AttemptCount == 0 {
			t.Error("it was not counted")
		}
		time.Sleep(time.Hour)
		if tried := r.node.fetches(bad); tried < 3 || tried > 12 {
			t.Errorf("it was tried %d times", tried)
		}
	})
}
