package pintracker

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Lifting the quota limit of a claimed pin does not restart its fetch, unless that reaches the old limit.
func TestLiftedLimit(t *testing.T) {
	for size, wantFetches := range map[uint64]int64{500: 1, 5000: 2} {
		bubble(t, func(t *testing.T, r *rig) {
			var fetches atomic.Int64
			r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
				fetches.Add(1)
				progress(1, 1)
				if err := takeTime(ctx, 2*time.Second); err != nil {
					return err
				}
				if progress(2, size); pin.Exceeded(size) {
					return api.Errorf(api.CodeTooLarge, "too large")
				}
				return nil
			}
			pin := api.Pin{PinOptions: api.PinOptions{Mode: api.ModeRecursive, MaxSize: 1000}, Cid: api.NewCid(nthCid(1)),
				Allocations: []peer.ID{self}, Timestamp: time.Now(), Claimed: true, Namespace: "acme"}
			r.source.set(pin)
			r.start()
			defer r.stop()
			time.Sleep(time.Second)
			pin.MaxSize = 0
			r.source.set(pin)
			time.Sleep(10 * time.Second)
			if r.want(nthCid(1), api.StatusPinned); fetches.Load() != wantFetches {
				t.Errorf("%d bytes took %d fetches, want %d", size, fetches.Load(), wantFetches)
			}
		})
	}
}

// A namespace's pin starts at once although another's unavailable content fills the probe slots.
func TestNamespaceBesideUnavailableContent(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.Workers = 4
		r.node.small = func(api.Pin) bool { return true }
		r.node.fetch = func(ctx context.Context, pin api.Pin, _ func(blocks, bytes uint64)) error {
			if pin.Namespace == "heavy" {
				return takeTime(ctx, time.Hour)
			}
			return nil
		}
		in := func(namespace string, n int) api.Pin {
			return api.Pin{Cid: api.NewCid(nthCid(n)), Allocations: []peer.ID{self}, Timestamp: time.Now(), Claimed: true, Namespace: namespace}
		}
		const backlog = 500
		for n := range backlog {
			r.source.set(in("heavy", n))
		}
		r.start()
		defer r.stop()
		for n := backlog; n < backlog+20; n++ {
			time.Sleep(700 * time.Millisecond)
			r.source.set(in("light", n))
			time.Sleep(200 * time.Millisecond)
			r.want(nthCid(n), api.StatusPinned)
		}
	})
}
