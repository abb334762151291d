package pintracker

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// slowLargePins makes pins not named "small" take an hour each, and returns the order in which they
// got a worker.
func slowLargePins(r *rig) (order func() []string) {
	var mu sync.Mutex
	var names []string
	r.node.small = func(pin api.Pin) bool { return pin.Name == "small" }
	r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
		if pin.Name == "small" {
			return takeTime(ctx, 20*time.Millisecond)
		}
		mu.Lock()
		names = append(names, pin.Name)
		mu.Unlock()
		for i := range uint64(3600) {
			progress(i+1, i+1)
			if err := takeTime(ctx, time.Second); err != nil {
				return err
			}
		}
		return nil
	}
	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(names)
	}
}

// Small pins do not wait for large ones, which are limited to the workers. A high-priority pin
// starts even when all slots are taken.
func TestSmallPinsPassLargeOnes(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.Workers = 4
		order := slowLargePins(r)
		r.source.age = 48 * time.Hour
		for i := range 500 {
			r.source.pin(nthCid(i), api.ModeRecursive, "repair", self)
		}
		r.source.age = 0
		for i := range 8 {
			r.source.pin(nthCid(1000+i), api.ModeRecursive, "large", self)
		}
		r.start()
		defer r.stop()
		time.Sleep(time.Minute)
		const many = 400
		for i := range many {
			r.source.pin(nthCid(2000+i), api.ModeRecursive, "small", self)
		}
		time.Sleep(time.Second) // serially they would take eight
		if counts := r.tracker.Counts(); counts[api.StatusPinned] != many || len(order()) != r.cfg.Workers {
			t.Errorf("of %d small pins %d are pinned; %v have workers", many, counts[api.StatusPinned], order())
		}

		for i := range 200 { // fills all slots
			r.source.pin(nthCid(3000+i), api.ModeRecursive, "large", self)
		}
		time.Sleep(time.Minute)
		r.source.pin(nthCid(4000), api.ModeRecursive, "small", self)
		high := func(n int, name string) {
			r.source.set(api.Pin{PinOptions: api.PinOptions{Mode: api.ModeRecursive, Priority: api.PriorityHigh, Name: name}, Cid: api.NewCid(nthCid(n)),
				Type: api.TypeData, Allocations: []peer.ID{self}, Timestamp: time.Now()})
		}
		high(4001, "small")
		high(4002, "urgent")
		time.Sleep(time.Second)
		r.want(nthCid(4000), api.StatusPinQueued)
		r.want(nthCid(4001), api.StatusPinned)
		r.want(nthCid(4002), api.StatusPinning)
		time.Sleep(time.Hour)
		if got := order(); !slices.Contains(got[4:8], "urgent") { // the four workers finish together and start the next four
			t.Errorf("the workers went to %v", got)
		}
	})
}

// A single pin does not wait behind thousands of earlier ones, small or large, and those do not starve.
func TestOneAmongMany(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.Workers = 4
		order := slowLargePins(r)
		large := r.node.fetch
		r.node.fetch = func(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
			if pin.Name == "small" {
				return takeTime(ctx, time.Second)
			}
			return large(ctx, pin, progress)
		}
		const many = 5000 // takes more than two minutes
		for i := range many {
			r.source.pin(nthCid(i), api.ModeRecursive, "small", self)
		}
		r.start()
		defer r.stop()
		for i := range 10 {
			time.Sleep(5 * time.Second)
			r.source.pin(nthCid(many+i), api.ModeRecursive, "small", self)
			time.Sleep(3 * time.Second)
			r.want(nthCid(many+i), api.StatusPinned)
		}
		time.Sleep(2 * time.Minute)
		if pinned := r.tracker.Counts()[api.StatusPinned]; pinned != many+10 {
			t.Errorf("%d of them are pinned", pinned)
		}

		for i := range 200 {
			r.source.pin(nthCid(10_000+i), api.ModeRecursive, "large", self)
		}
		time.Sleep(time.Minute)
		r.source.pin(nthCid(20_000), api.ModeRecursive, "one", self)
		time.Sleep(4 * time.Hour) // out of fifty
		if got := order(); !slices.Contains(got, "one") || len(got) > 20 {
			t.Errorf("the workers went to %v", got)
		}
	})
}

// Queued pins that were removed from the pinset are requeued as unpins in one batch, each once.
func TestManyRemovedWhileQueued(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.start()
		defer r.stop()
		settle()
		r.tracker.workers.pause(time.Minute)
		const many = 50
		for i := range many {
			r.source.pin(nthCid(i), api.ModeRecursive, "", self)
		}
		time.Sleep(10 * time.Second)
		r.source.mu.Lock()
		clear(r.source.pins) // without notifying the tracker
		r.source.mu.Unlock()
		time.Sleep(2 * time.Minute)
		if counts := r.tracker.Counts(); len(counts) != 0 || r.tracker.Queued() != 0 {
			t.Errorf("of nothing there are %v", counts)
		}
		if err := r.tracker.reconciler.store.Check(); err != nil {
			t.Error(err)
		}
	})
}

// A pin that waits for a worker shows that in its status, never times out, and stops waiting when
// it is unpinned.
func TestWaitingForWorkers(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.Workers = 1
		order := slowLargePins(r)
		r.start()
		defer r.stop()
		for i, name := range []string{"first", "second", "third"} {
			r.source.pin(nthCid(i), api.ModeRecursive, name, self)
			time.Sleep(time.Second)
		}
		time.Sleep(50 * time.Minute)
		if info := r.want(nthCid(0), api.StatusPinning); info.Error != "" {
			t.Errorf("what is fetched says %q", info.Error)
		}
		if info := r.want(nthCid(2), api.StatusPinning); strings.Count(info.Error, "waiting for other pins to be fetched") != 1 || info.AttemptCount != 0 {
			t.Errorf("what waits says %+v", info)
		}
		r.source.unpin(nthCid(1))
		time.Sleep(20 * time.Minute)
		if got := order(); !slices.Equal(got, []string{"first", "third"}) {
			t.Errorf("the worker went to %v", got)
		}
		if info := r.want(nthCid(2), api.StatusPinning); info.Error != "" {
			t.Errorf("what is fetched says %q", info.Error)
		}
	})
}

// A pin whose priority is raised while it waits for a worker gets the next one.
func TestPriorityWhileWaiting(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.cfg.Workers = 1
		order := slowLargePins(r)
		r.start()
		defer r.stop()
		for i, name := range []string{"first", "second", "third"} {
			r.source.pin(nthCid(i), api.ModeRecursive, name, self)
			time.Sleep(time.Second)
		}
		r.source.set(api.Pin{PinOptions: api.PinOptions{Mode: api.ModeRecursive, Priority: api.PriorityHigh, Name: "third"}, Cid: api.NewCid(nthCid(2)),
			Type: api.TypeData, Allocations: []peer.ID{self}, Timestamp: time.Now()})
		time.Sleep(2*time.Hour + time.Minute)
		if got := order(); !slices.Equal(got, []string{"first", "third", "second"}) {
			t.Errorf("the worker went to %v", got)
		}
	})
}
