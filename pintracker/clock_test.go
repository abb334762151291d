package pintracker

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// startWithWrongClock starts the tracker, and returns the function that corrects its clock.
func (r *rig) startWithWrongClock(by time.Duration) (correct func()) {
	var wrong atomic.Int64
	wrong.Store(int64(by))
	r.wall = func() time.Time { return time.Now().Add(time.Duration(wrong.Load())) }
	r.start()
	time.Sleep(time.Minute)
	return func() { wrong.Store(0) }
}

// GC and the leader compare these times with the clock.
func TestTimesFollowACorrectedClock(t *testing.T) {
	for _, ahead := range []time.Duration{2 * time.Hour, 365 * 24 * time.Hour} {
		bubble(t, func(t *testing.T, r *rig) {
			r.cfg.ScrubEvery = time.Hour
			r.node.fetch = func(context.Context, api.Pin, func(uint64, uint64)) error {
				return api.Errorf(api.CodeUnavailable, "no provider")
			}
			r.startWithWrongClock(ahead)()
			defer r.stop()
			r.source.pin(nthCid(1), api.ModeRecursive, "", self)
			settle()
			info := r.want(nthCid(1), api.StatusPinError)
			if time.Since(info.Timestamp).Abs() > time.Minute || time.Until(*info.NextAttempt).Abs() > time.Minute || !info.PriorityPin {
				t.Errorf("%s ahead: a new pin has the status %+v", ahead, info)
			}
			if scrub, err := r.tracker.Scrub(api.ScrubRequest{}); err != nil || time.Until(*scrub.Next) > time.Hour || scrub.Last.Ended.After(time.Now()) {
				t.Errorf("%s ahead: the scrub is %+v, %v", ahead, scrub, err)
			}
		})
	}
}

// A machine without a clock battery starts in the past every time.
func TestScrubRunsAfterTheClockCatchesUp(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.ScrubEvery = 30 * 24 * time.Hour
		r.source.pin(nthCid(1), api.ModeRecursive, "", self)
		r.startWithWrongClock(-365 * 24 * time.Hour)()
		defer r.stop()
		before := r.node.checks(nthCid(1))
		if alerts := r.tracker.Conditions(); len(alerts) > 0 {
			t.Errorf("the correction raises %+v", alerts)
		}
		if time.Sleep(time.Hour); r.node.checks(nthCid(1)) == before {
			t.Error("the scrub that is due has not run")
		}
	})
}
