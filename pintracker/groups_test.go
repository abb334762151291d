package pintracker

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A group that keeps requesting more than the peer can fetch does not delay a single pin of another group.
func TestGroupsTakeTurns(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.Workers = 4
		slowLargePins(r)
		large := r.node.fetch
		r.node.small = func(pin api.Pin) bool { return pin.Name != "films/large" }
		r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
			if r.node.small(pin) {
				return takeTime(ctx, time.Second)
			}
			return large(ctx, pin, progress)
		}
		r.start()
		defer r.stop()
		n := 0
		pin := func(name string) int {
			n++
			r.source.pin(nthCid(n), api.ModeRecursive, name, self)
			return n
		}
		for range 3000 {
			pin("greedy/first")
		}
		ask := func(when string) {
			t.Helper()
			for i := range 20 {
				for range 100 { // the peer fetches 32 per second
					pin("greedy/more")
				}
				var one []int
				if i%5 == 4 {
					one = []int{pin(fmt.Sprintf("modest%d/photo", i)), pin("photo")}
				}
				time.Sleep(4 * time.Second)
				for _, n := range one {
					if info := r.status(nthCid(n)); info.Status != api.StatusPinned {
						t.Errorf("%s: what somebody else asked for is %v after 4 s", when, info.Status)
					}
				}
			}
		}
		ask("beside many small ones")
		for range 1000 {
			pin("films/large")
		}
		time.Sleep(time.Minute)
		ask("beside many large ones")
	})
}

// Groups also take turns for workers.
func TestGroupsTakeTurnsWithWorkers(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.Workers = 1
		order := slowLargePins(r)
		r.start()
		defer r.stop()
		for i, name := range []string{"a/1", "a/2", "a/3", "a/4", "b/1", "b/2", "c"} {
			r.source.pin(nthCid(i), api.ModeRecursive, name, self)
			time.Sleep(time.Second)
		}
		time.Sleep(8 * time.Hour)
		if got := order(); !slices.Equal(got[:5], []string{"a/1", "b/1", "c", "a/2", "b/2"}) {
			t.Errorf("the worker went to %v", got)
		}
	})
}
