package pintracker

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

func TestSizeOfAnEarlierReleaseIsRecounted(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.startWithLimits()
		defer r.stop()
		r.claim(pendingClaim(api.ModeRecursive, 0))
		key, records := nthCid(0).KeyString(), r.tracker.reconciler
		rec, _, _ := records.store.Get(key)
		old := rec
		old.Distinct, old.Blocks, old.Bytes = false, 40, 4000
		if err := records.update(func(b *store.Batch) error { return b.Put(key, &rec, &old) }); err != nil {
			t.Fatal(err)
		}
		for _, want := range []uint64{4000, 100} {
			if short, _, err := r.tracker.Status(nthCid(0)); err != nil || short.Bytes != want || short.Recounting != (want == old.Bytes) {
				t.Errorf("status %+v (%v), want %d bytes", short, err, want)
			}
			time.Sleep(time.Second)
		}
	})
}
