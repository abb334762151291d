package pintracker

import (
	"context"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// The pinned totals follow pins and unpins, split by first holder.
func TestHeld(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.node.fetch = func(_ context.Context, _ api.Pin, progress func(blocks, bytes uint64)) error {
			progress(3, 100)
			return nil
		}
		r.source.pin(nthCid(1), api.ModeRecursive, "", self, other)
		r.source.pin(nthCid(2), api.ModeRecursive, "", other, self)
		r.source.pin(nthCid(3), api.ModeRecursive, "", other, self)
		r.start()
		settle()
		one := api.Amount{Pins: 1, Blocks: 3, Bytes: 100}
		want := func(want api.Held) {
			t.Helper()
			if got := r.tracker.Held(); got != want {
				t.Errorf("held: %+v, want %+v", got, want)
			}
		}
		want(api.Held{First: one, Other: one.Plus(one)})
		r.source.pin(nthCid(2), api.ModeRecursive, "", self, other) // moved
		r.source.unpin(nthCid(3))
		settle()
		want(api.Held{First: one.Plus(one)})
		r.stop()
		r.start()
		settle()
		want(api.Held{First: one.Plus(one)})

		// Records of an earlier release have no Part.
		err := r.tracker.reconciler.update(func(b *store.Batch) error {
			rec, _, err := r.tracker.reconciler.store.Get(nthCid(1).KeyString())
			if err != nil {
				return err
			}
			former := rec
			former.Part = 0
			return b.Put(nthCid(1).KeyString(), &rec, &former)
		})
		if err != nil {
			t.Fatal(err)
		}
		want(api.Held{First: one, Other: one})
		r.stop()
		r.start()
		defer r.stop()
		settle()
		want(api.Held{First: one.Plus(one)})
	})
}
