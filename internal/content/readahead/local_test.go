package readahead

import (
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
)

// The root and every other run of 200 leaves are local.
func TestPartlyLocalRead(t *testing.T) {
	for _, onlyLocal := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			h, began, budget := newHolder(t, 2000, 40*time.Millisecond), time.Now(), new(Budget)
			isLocal := func(i int) bool { return i/200%2 == 1 }
			for i, id := range h.leaves {
				if onlyLocal && isLocal(i) {
					delete(h.sizes, id)
				}
			}
			ctx := WithLocal(t.Context())
			read := budget.Wrap(ctx, h.read)
			NoteLocal(ctx, h.root)
			for i, id := range h.leaves {
				if b, _ := blocks.NewBlockWithCid(nil, id); isLocal(i) {
					NoteLocal(ctx, b)
					time.Sleep(time.Millisecond)
				} else if err := one(ctx, read, id); err != nil {
					t.Fatal(err)
				}
			}
			if trips := time.Since(began) / h.roundTrip; trips > 150 || budget.used.Load() != 0 {
				t.Errorf("only local %v: %d round trips, %d bytes still held", onlyLocal, trips, budget.used.Load())
			}
		})
	}
}
