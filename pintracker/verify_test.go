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

// Repair, and a user who gives a pin another name, an expiry or metadata, change
// its revision and ask for nothing that must be read: of a million pins that are
// moved when a peer is lost, no block is looked at.
func TestOtherChangesDoNotLook(t *testing.T) {
	for _, former := range []bool{false, true} { // records of a release that kept no time of asking
		bubble(t, func(t *testing.T, r *rig) {
			r.cfg.ScrubEvery = 1000 * time.Hour
			a := nthCid(1)
			pin := api.Pin{PinOptions: api.PinOptions{Mode: api.ModeRecursive, ReplicationFactorMin: 1, ReplicationFactorMax: 2},
				Cid: api.NewCid(a), Allocations: []peer.ID{self}, Timestamp: time.Now().Truncate(time.Second)}
			r.source.set(pin)
			r.start()
			defer r.stop()
			time.Sleep(time.Minute) // the slow scrub
			if former {
				r.forgetAsked(a)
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

// forgetAsked makes a record one of a release that did not keep when its pin was
// asked for.
func (r *rig) forgetAsked(c cid.Cid) {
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

// The first start after an upgrade is not felt: what a release before did not
// look at is left to the slow scrub.
func TestUpgradeLooksSlowly(t *testing.T) {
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
		r.stopAsFormerRelease()
		clear(r.node.checked)
		r.start()
		defer r.stop()
		time.Sleep(4 * time.Second)
		r.node.mu.Lock()
		looks, limit := len(r.node.checked), 5*32 // blocks in a second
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
