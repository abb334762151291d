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

// A client that polls the status of its pin waits neither for the next batch of a slow stream nor for the pinner's.
func TestAwaitedPinOvertakesStream(t *testing.T) {
	for _, gap := range []time.Duration{4 * time.Millisecond, 1500 * time.Microsecond} {
		bubble(t, func(t *testing.T, r *rig) {
			r.start()
			defer r.stop()
			settle()
			for i := range 1000 {
				r.source.pin(nthCid(i), api.ModeRecursive, "", self)
				began := time.Now()
				for i%97 == 96 && r.status(nthCid(i)).Status != api.StatusPinned {
					if time.Sleep(time.Millisecond); time.Since(began) > 2*followInterval+busyBatchDelay {
						t.Fatalf("pin %d of a stream with gaps of %s is not complete after %s", i, gap, time.Since(began))
					}
				}
				time.Sleep(gap)
			}
		})
	}
}
