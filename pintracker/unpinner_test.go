package pintracker

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Unpinning takes a small share of the time while new pins arrive, and all of it afterwards.
func TestUnpinsYieldToNewPins(t *testing.T) {
	for name, pins := range map[string]bool{"pins come": true, "none come": false} {
		bubble(t, func(t *testing.T, r *rig) {
			const many = 6 * batchSize
			for i := range many {
				r.source.pin(nthCid(i), api.ModeRecursive, "", self)
			}
			r.start()
			defer r.stop()
			settle()
			time.Sleep(time.Minute)
			r.node.mu.Lock()
			r.node.pinTakes = 100 * time.Millisecond // per batch
			r.node.mu.Unlock()
			for i := range many {
				r.source.unpin(nthCid(i))
			}
			begun := time.Now()
			time.Sleep(followInterval) // until the follower has seen them all
			for next := many; r.tracker.Counts()[api.StatusUnpinQueued] > 0 || next == many; next++ {
				if pins {
					r.source.pin(nthCid(next), api.ModeRecursive, "", self)
				}
				time.Sleep(10 * time.Millisecond)
			}
			if took := time.Since(begun); (took > 3*time.Second) != pins {
				t.Errorf("%s: the unpins took %s", name, took)
			}
		})
	}
}

// New pins cannot delay unpins forever, or the disk would fill.
func TestUnpinsDoNotFallBehind(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const batches, takes = 40, 2 * time.Second
		const many = batches * batchSize
		for i := range many {
			r.source.pin(nthCid(i), api.ModeRecursive, "", self)
		}
		r.start()
		defer r.stop()
		settle()
		time.Sleep(time.Minute)
		r.node.mu.Lock()
		r.node.pinTakes = takes
		r.node.mu.Unlock()
		for i := range many {
			r.source.unpin(nthCid(i))
		}
		begun := time.Now()
		for next := many; r.tracker.Counts()[api.StatusUnpinQueued] > 0 || next == many; next++ {
			r.source.pin(nthCid(next), api.ModeRecursive, "", self)
			time.Sleep(time.Second)
		}
		if took := time.Since(begun); took > maxUnpinDelay+batches*takes {
			t.Errorf("the unpins took %s", took)
		}
	})
}
