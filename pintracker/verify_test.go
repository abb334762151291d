package pintracker

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/store"
)

// A reallocation, or a new name, expiry or metadata, changes a pin's revision but causes no block reads.
func TestOtherChangesReadNoBlocks(t *testing.T) {
	for _, former := range []bool{false, true} { // records of a release without RequestedAt
		bubble(t, func(t *testing.T, r *rig) {
			r.cfg.ScrubEvery = 1000 * time.Hour
			a := nthCid(1)
			pin := api.Pin{PinOptions: api.PinOptions{Mode: api.ModeRecursive, ReplicationFactorMin: 1, ReplicationFactorMax: 2},
				Cid: api.NewCid(a), Allocations: []peer.ID{self}, Timestamp: time.Now().Truncate(time.Second)}
			r.source.set(pin)
			r.start()
			defer r.stop()
			time.Sleep(time.Minute) // the full scrub
			if former {
				r.clearRequestedAt(a)
			}
			before := r.node.checks(a)
			quiet := func(what string) {
				t.Helper()
				r.source.set(pin)
				time.Sleep(time.Minute)
				synctest.Wait()
				if looks := r.node.checks(a) - before; looks != 0 {
					t.Fatalf("%s: looked at %d times", what, looks)
				}
				if r.want(a, api.StatusPinned); r.tracker.Counts()[api.StatusPinned] != 1 {
					t.Fatalf("%s: %v", what, r.tracker.Counts())
				}
			}
			pin.Allocations = []peer.ID{self, other}
			quiet("replicas moved")
			asked := func(change func()) {
				change()
				pin.Timestamp = time.Now().Truncate(time.Second)
			}
			asked(func() { pin.Name = "other" })
			quiet("another name")
			asked(func() { pin.Metadata = map[string]string{"k": "v", "l": "w"} })
			quiet("metadata")
			asked(func() { pin.ExpireAt = time.Now().Add(time.Hour) })
			quiet("expiry")
			asked(func() { pin.ReplicationFactorMax = 3 })
			quiet("another maximum")

			asked(func() {})
			r.source.set(pin)
			time.Sleep(time.Second)
			synctest.Wait()
			if r.node.checks(a) != before+1 {
				t.Fatal("a repeated pin is not looked at")
			}
			before++
			quiet("the same again, as repair does")
		})
	}
}

// clearRequestedAt turns a record into one of a release without RequestedAt.
func (r *rig) clearRequestedAt(c cid.Cid) {
	r.t.Helper()
	err := r.tracker.reconciler.update(func(b *store.Batch) error {
		rec, _, err := r.tracker.reconciler.store.Get(c.KeyString())
		former := rec
		former.RequestedAt, former.OptionsHash = 0, 0
		return errors.Join(err, b.Put(c.KeyString(), &rec, &former))
	})
	if err != nil {
		r.t.Fatal(err)
	}
}

// The first start after an upgrade causes no burst of reads: verification is left to the full scrub.
func TestUpgradeVerifiesSlowly(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		const n = 1000
		r.source.keep = 2 * n
		for i := range n {
			r.source.pin(nthCid(i), api.ModeRecursive, "", self)
		}
		r.start()
		for r.tracker.Counts()[api.StatusPinned] < n {
			settle()
		}
		r.stopAsOldRelease()
		clear(r.node.checked)
		r.start()
		defer r.stop()
		time.Sleep(4 * time.Second)
		r.node.mu.Lock()
		looks, limit := len(r.node.checked), 5*32 // blocks per second
		r.node.mu.Unlock()
		if looks == 0 || looks > limit {
			t.Fatalf("%d pins were looked at in 4 s; at most %d", looks, limit)
		}
		time.Sleep(time.Minute)
		r.node.mu.Lock()
		defer r.node.mu.Unlock()
		if len(r.node.checked) != n {
			t.Fatalf("%d of %d were looked at in the end", len(r.node.checked), n)
		}
	})
}
