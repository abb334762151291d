package readahead

import (
	"testing"
	"testing/synctest"
	"time"
)

// boxo reads the entries of a directory one at a time.
func TestSmallFilesAtADistance(t *testing.T) {
	for whole, most := range map[bool]time.Duration{false: 6, true: 5} {
		synctest.Test(t, func(t *testing.T) {
			h, began, ctx := newHolder(t, 200, 80*time.Millisecond), time.Now(), WithLocal(t.Context())
			for _, id := range h.leaves {
				h.sizes[id] = 4 << 10
			}
			if whole {
				ReadsWhole(ctx)
			}
			h.take(t, new(Budget).Wrap(ctx, h.read), 200)
			if trips := time.Since(began) / h.roundTrip; trips > most || h.sent != 200 {
				t.Errorf("whole %v: %d round trips, %d leaves sent", whole, trips, h.sent)
			}
		})
	}
}

// A site's pages are single entries of a directory.
func TestScatteredChildrenStartNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHolder(t, 200, 80*time.Millisecond)
		for _, id := range h.leaves {
			h.sizes[id] = 100
		}
		read := new(Budget).Wrap(t.Context(), h.read)
		h.take(t, read, 1)
		for _, i := range []int{0, 20, 5, 90} {
			if err := one(t.Context(), read, h.leaves[i]); err != nil {
				t.Fatal(err)
			}
		}
		if time.Sleep(time.Minute); h.sent != 5 {
			t.Errorf("%d leaves sent", h.sent)
		}
	})
}
