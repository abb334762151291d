package files

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestEveryWriteIsPinnedWithinASecond(t *testing.T) {
	const writes = 99
	for _, gap := range []time.Duration{50 * time.Millisecond, 300 * time.Millisecond, 1100 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld()
			for n := range writes {
				w.complete[tree(n)] = true
			}
			defer w.run(t, Config{Self: "self"})()
			for n := range writes {
				w.write(n)
				time.Sleep(gap)
				due := n - int(time.Second/gap) // written over a second ago
				if trees := w.trees(); slices.Max(append(trees, -1)) < due || len(trees) > 2 {
					t.Fatalf("with a write every %s, %v are pinned after write %d", gap, trees, n)
				}
			}
			time.Sleep(time.Hour)
			w.expect(t, "at the end", writes-1)
			if limit := int(writes*gap/time.Second) + 2; len(w.requests) > limit {
				t.Errorf("with a write every %s, %d roots were pinned; want at most %d", gap, len(w.requests), limit)
			}
		})
	}
}

func TestNextRootWaitsForWorkingHolders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		w.write(1)
		defer w.run(t, Config{Self: "self"})()
		time.Sleep(time.Second)
		w.write(2)
		time.Sleep(5 * time.Second)
		w.expect(t, "while the first is fetched", 1)
		w.do(func() { w.complete[tree(1)], w.down = true, "c" })
		time.Sleep(holderPoll)
		w.expect(t, "once the holders that answer have it", 1, 2)
		w.write(3)
		time.Sleep(maxInterval)
		w.expect(t, "if they never finish", 1, 2, 3)
	})
}
