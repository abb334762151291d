package pintracker

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// While new pins come in, a peer spends a small part of its time on letting go of
// others; when they stop, it does nothing else.
func TestUnpinsRestWhilePinsCome(t *testing.T) {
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
			r.node.pinTakes = 100 * time.Millisecond // for a batch
			r.node.mu.Unlock()
			for i := range many {
				r.source.unpin(nthCid(i))
			}
			begun := time.Now()
			time.Sleep(followInterval) // until all are known of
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

// New pins do not put unpins off for ever: what waited for long is let go of without
// rests, or the disk would fill.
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
