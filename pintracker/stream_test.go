package pintracker

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// One client that pins without waiting causes few batches, each of which syncs the disk.
func TestSlowStreamIsPinnedInBatches(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const pins, gap = 250, 4 * time.Millisecond
		r.start()
		defer r.stop()
		settle()
		for i := range pins {
			r.source.pin(nthCid(i), api.ModeRecursive, "", self)
			time.Sleep(gap)
		}
		settle()
		batches := int(pins*gap/streamInterval) + 3 // the stream is recognized after two
		if pinned := r.tracker.Counts()[api.StatusPinned]; pinned != pins || r.node.calls > 2*batches {
			t.Errorf("%d of %d pins are complete after %d calls, want at most %d", pinned, pins, r.node.calls, 2*batches)
		}
	})
}

// A client that asks for the status of its pin does not wait for the next batch of a slow stream.
func TestAwaitedPinOvertakesSlowStream(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const gap = 4 * time.Millisecond
		r.start()
		defer r.stop()
		settle()
		for i := range 250 {
			r.source.pin(nthCid(i), api.ModeRecursive, "", self)
			if i%37 != 36 {
				time.Sleep(gap)
				continue
			}
			r.status(nthCid(i))
			time.Sleep(followInterval + 4*batchDelay)
			r.want(nthCid(i), api.StatusPinned)
		}
	})
}
