package pintracker

import (
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// startBehind restarts the tracker with a pinset that lost all entries in a crash. replay restores them.
func (r *rig) startBehind() (replay func()) {
	r.stop()
	r.source.mu.Lock()
	pins, index := r.source.pins, r.source.index
	r.source.pins, r.source.index = map[string]api.Pin{}, 0
	r.source.mu.Unlock()
	r.start()
	settle()
	return func() {
		r.source.mu.Lock()
		defer r.source.mu.Unlock()
		r.source.pins, r.source.index = pins, index
		r.source.notify()
	}
}

// While the pinset lags, pins that it lacks are not reported as queued for unpin.
func TestStatusWhileThePinsetIsBehind(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		a, b := nthCid(1), nthCid(2)
		r.source.pin(a, api.ModeRecursive, "", self)
		r.source.pin(b, api.ModeRecursive, "", self)
		r.start()
		settle()
		replay := r.startBehind()
		defer r.stop()
		r.want(a, api.StatusPinned)
		if again, err := r.tracker.Recover(a); again || err != nil {
			t.Fatalf("recovering what is whole: %v, %v", again, err)
		}
		r.want(a, api.StatusPinned)
		replay()
		r.source.unpin(b)
		settle()
		r.want(a, api.StatusPinned)
		if _, found, err := r.tracker.Status(b); found || err != nil {
			t.Fatalf("what was unpinned is still there: %v", err)
		}
	})
}

// The pinset lags while there is no leader. Content lost meanwhile is not reported as pinned
// (INV-PINNED), and nothing is fetched or unpinned (T3).
func TestLossWhileThePinsetIsBehind(t *testing.T) {
	a, whole := nthCid(1), nthCid(2)
	for name, find := range map[string]func(*rig){
		"by a reader": func(r *rig) {
			r.node.mu.Lock()
			r.node.damaged = []cid.Cid{nthCid(9999)}
			r.node.mu.Unlock()
			signal(r.node.damage).wake()
		},
		"by recover": func(r *rig) {
			if again, err := r.tracker.Recover(a); !again || err != nil {
				r.t.Errorf("recovering what has a hole: %v, %v", again, err)
			}
		},
		"by a scrub": func(r *rig) {
			if _, err := r.tracker.scrubber.Control(api.ScrubRequest{Start: true}); err != nil {
				r.t.Error(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				r.cfg.ScrubEvery = 1000 * time.Hour
				lost := map[string]bool{}
				r.lostBlocks(lost)
				r.source.pin(a, api.ModeRecursive, "", self)
				r.source.pin(whole, api.ModeDirect, "", self)
				r.start()
				time.Sleep(time.Minute)
				replay := r.startBehind()
				defer r.stop()
				r.node.mu.Lock()
				lost[a.KeyString()] = true
				r.node.mu.Unlock()
				find(r)
				time.Sleep(time.Minute)
				r.want(a, api.StatusPinQueued)
				r.want(whole, api.StatusPinned)
				if n := r.node.fetches(a); n != 1 {
					t.Errorf("it was fetched %d times before the pinset said that it is still wanted", n)
				}
				replay()
				time.Sleep(time.Minute)
				r.want(a, api.StatusPinned)
				if a, whole := r.node.fetches(a), r.node.fetches(whole); a != 2 || whole != 1 {
					t.Errorf("what was lost was fetched %d times, and what was whole %d times", a, whole)
				}
			})
		})
	}
}
