package pintracker

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Whatever one namespace queues, another's new pins, repairs and retries are not held up.
func TestFetchesBesideAnotherNamespace(t *testing.T) {
	const old = 2 * youngPinAge
	for name, heavy := range map[string]struct {
		priority api.Priority
		age      time.Duration
		trickles bool // otherwise it is unavailable
	}{
		"unavailable": {}, "unavailable, high": {priority: api.PriorityHigh}, "unavailable, old": {age: old},
		"slow": {trickles: true}, "slow, high": {priority: api.PriorityHigh, trickles: true}, "slow, old": {age: old, trickles: true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				r.cfg.Workers = 4
				var failed atomic.Bool
				r.node.small = func(pin api.Pin) bool { return pin.Namespace == "heavy" && !heavy.trickles }
				r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
					for n := uint64(1); pin.Namespace == "heavy" && takeTime(ctx, 2*time.Second) == nil; n++ {
						if heavy.trickles {
							progress(n, n)
						}
					}
					if pin.Name == "retry" && !failed.Swap(true) {
						return errors.New("the origin was away")
					}
					if pin.Name == "far" {
						return takeTime(ctx, 2*minParkedTime)
					}
					return ctx.Err()
				}
				set := func(namespace string, n int, age time.Duration, options api.PinOptions) {
					r.source.set(api.Pin{PinOptions: options, Cid: api.NewCid(nthCid(n)), Allocations: []peer.ID{self},
						Timestamp: time.Now().Add(-age), Claimed: true, Namespace: namespace})
				}
				for n := range 600 {
					set("heavy", 10+n, heavy.age, api.PinOptions{Priority: heavy.priority})
				}
				r.start()
				defer r.stop()
				time.Sleep(2 * time.Minute)
				for n, light := range []struct {
					name        string
					age, within time.Duration
				}{{"new", 0, time.Second}, {"repair", old, time.Second}, {"retry", 0, 13 * time.Second}, {"far", 0, 21 * time.Second}} {
					set("light", n, light.age, api.PinOptions{Name: light.name})
					time.Sleep(light.within)
					if got := r.status(nthCid(n)).Status; got != api.StatusPinned {
						t.Errorf("%s: %s after %s", light.name, got, light.within)
					}
				}
			})
		})
	}
}
