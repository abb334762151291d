package pintracker

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Higher priorities are fetched first without starving the others. A raised priority applies at once.
func TestPriority(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.Workers = 1
		var mu sync.Mutex
		var order []api.Priority
		r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
			mu.Lock()
			order = append(order, pin.Priority)
			mu.Unlock()
			progress(1, 1)
			return takeTime(ctx, time.Second)
		}
		const each = 200
		wish := func(n int, priority api.Priority) api.Pin {
			return api.Pin{PinOptions: api.PinOptions{Mode: api.ModeRecursive, Priority: priority}, Cid: api.NewCid(nthCid(n)), Type: api.TypeData,
				Allocations: []peer.ID{self}, Timestamp: time.Now().Truncate(time.Second)}
		}
		var pins []api.Pin
		for i := range each {
			pins = append(pins, wish(i, api.PriorityLow), wish(each+i, ""), wish(2*each+i, api.PriorityHigh))
		}
		r.source.set(pins...)
		r.start()
		defer r.stop()
		time.Sleep(10 * time.Second)
		if low := r.want(nthCid(each-1), api.StatusPinQueued); low.PriorityPin || !r.status(nthCid(2*each-1)).PriorityPin || !r.status(nthCid(3*each-1)).PriorityPin {
			t.Errorf("what goes before others is told wrongly: of low priority %+v", low)
		}
		r.source.set(wish(each-1, api.PriorityHigh)) // was low
		time.Sleep(each * time.Second)
		count := map[api.Priority]int{}
		mu.Lock()
		for _, priority := range order {
			count[priority]++
		}
		mu.Unlock()
		if count[api.PriorityHigh] < each*7/10 || count[""] < each/10 || count[api.PriorityLow] < each/25 || count[""] < count[api.PriorityLow] {
			t.Errorf("of the first %d: %v", len(order), count)
		}
		time.Sleep(each / 2 * time.Second)
		r.want(nthCid(each-1), api.StatusPinned)
		time.Sleep(3 * each * time.Second)
		for i := range 3 * each {
			r.want(nthCid(i), api.StatusPinned)
		}
	})
}

// Repairs that the rate limit delays for days leave workers for new and urgent pins.
func TestRepairsLeaveWorkers(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.Workers = 4
		var repairs atomic.Int32
		r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
			if pin.Name == "repair" {
				repairs.Add(1)
			}
			for pin.Name == "repair" && ctx.Err() == nil {
				progress(0, 0)
				_ = takeTime(ctx, time.Second)
			}
			return ctx.Err()
		}
		r.source.age = 48 * time.Hour
		for i := range 100 {
			r.source.pin(nthCid(i), api.ModeRecursive, "repair", self)
		}
		r.start()
		defer r.stop()
		time.Sleep(time.Hour)
		if got := repairs.Load(); got != 3 {
			t.Errorf("%d repairs have a worker, want 3", got)
		}
		urgent := api.Pin{PinOptions: api.PinOptions{Mode: api.ModeRecursive, Priority: api.PriorityHigh}, Cid: api.NewCid(nthCid(1001)),
			Type: api.TypeData, Allocations: []peer.ID{self}, Timestamp: time.Now().Add(-r.source.age)}
		r.source.set(urgent)
		r.source.age = 0
		r.source.pin(nthCid(1000), api.ModeRecursive, "new", self)
		time.Sleep(3 * time.Second)
		r.want(nthCid(1000), api.StatusPinned)
		r.want(nthCid(1001), api.StatusPinned)
	})
}
