package mover

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
)

// fakeSource offers pins with given numbers of live copies until all were tried.
type fakeSource struct {
	why  string
	pins []api.Pin
	move func(context.Context, Task) (uint64, error)

	mu       sync.Mutex
	asked    int
	obsolete bool // the work is obsolete
	done     bool
	failed   int
	moved    []Task
	totals   Totals
}

func (r *fakeSource) Due() *Work {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked++
	if r.done || r.obsolete {
		return nil
	}
	list := func(context.Context) iter.Seq2[api.Pin, error] {
		return func(yield func(api.Pin, error) bool) {
			for _, pin := range r.pins {
				if !yield(pin, nil) {
					return
				}
			}
		}
	}
	return &Work{Why: r.why, AtOnce: 4, Totals: &r.totals,
		Tasks:  FewestFirst(list, func(pin api.Pin) (int, bool) { return len(pin.Allocations), pin.Name != "stays" }),
		Stands: func() bool { return !r.isObsolete() },
		Move: func(ctx context.Context, task Task, spend func(uint64)) error {
			r.mu.Lock()
			r.moved = append(r.moved, task)
			r.mu.Unlock()
			if r.move == nil {
				return nil
			}
			bytes, err := r.move(ctx, task)
			spend(bytes)
			return err
		},
		Done: func(failed int) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.done, r.failed = true, failed
		}}
}

func (r *fakeSource) isObsolete() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.obsolete
}

func (r *fakeSource) invalidate() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.obsolete = true
}

func (r *fakeSource) count() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.moved)
}

// testPins returns n pins with the given number of live copies.
func testPins(n, copies int) []api.Pin {
	pins := make([]api.Pin, n)
	for i := range pins {
		digest, err := multihash.Sum(fmt.Append(nil, copies, "copies", i), multihash.SHA2_256, -1)
		if err != nil {
			panic(err)
		}
		pins[i] = api.Pin{Cid: api.NewCid(cid.NewCidV1(cid.Raw, digest)), Allocations: make([]peer.ID, copies)}
	}
	return pins
}

func testMover(b Budget, sources ...Source) *Mover {
	if b.Busy == nil {
		b.Busy = func() bool { return false }
	}
	return New(b, slog.New(slog.DiscardHandler), sources...)
}

// All sources share one queue, in which the pin with the fewest live copies is next.
func TestFewestCopiesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var order []int
		note := func(_ context.Context, task Task) (uint64, error) {
			mu.Lock()
			defer mu.Unlock()
			order = append(order, task.Live)
			return 0, nil
		}
		a := &fakeSource{pins: slices.Concat(testPins(150, 3), testPins(150, 1), []api.Pin{{PinOptions: api.PinOptions{Name: "stays"}}}), move: note}
		b := &fakeSource{pins: slices.Concat(testPins(150, 2), testPins(150, 4)), move: note}
		begun := time.Now()
		testMover(Budget{Pins: 100}, a, b).Round(t.Context())
		if len(order) != 600 {
			t.Fatalf("%d pins of 600 were moved", len(order))
		}
		if took := time.Since(begun); took < 5*time.Second || took > 6*time.Second {
			t.Errorf("600 pins at 100 in a second took %s", took)
		}
		// The initial burst and the moves in progress may be out of order.
		misplaced := 0
		for i, copies := range order {
			if copies != 1+i/150 {
				misplaced++
			}
		}
		if misplaced > 2*burst {
			t.Errorf("%d of 600 pins were not moved in the order of their copies: %v", misplaced, order)
		}
	})
}

// Bytes are charged after a move starts, so that no pin is too large for the limit.
func TestByteLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sizes := map[int]uint64{1: 1000, 2: 0, 3: 50}
		r := &fakeSource{pins: slices.Concat(testPins(3, 1), testPins(20, 2), testPins(20, 3)),
			move: func(_ context.Context, task Task) (uint64, error) { return sizes[task.Live], nil }}
		begun := time.Now()
		testMover(Budget{Pins: 1000, Bytes: 100}, r).Round(t.Context())
		if took := time.Since(begun); took < 35*time.Second || took > 41*time.Second {
			t.Errorf("4,000 bytes at 100 in a second took %s", took)
		}
	})
}

// Obsolete work stops, and its waiting tasks are cancelled without counting as failures.
func TestObsoleteWorkStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		paced := &fakeSource{pins: testPins(1000, 1)}
		stuck := &fakeSource{pins: testPins(10, 1), move: func(ctx context.Context, _ Task) (uint64, error) {
			<-ctx.Done()
			return 0, ctx.Err()
		}}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { testMover(Budget{Pins: 100}, paced, stuck).Run(ctx) })
		time.Sleep(3 * time.Second)
		synctest.Wait()
		before := paced.count()
		paced.invalidate()
		stuck.invalidate()
		time.Sleep(time.Minute)
		synctest.Wait()
		if after := paced.count(); before < 300 || after > before+20 {
			t.Errorf("%d pins were moved in 3 s, and %d after that", before, after-before)
		}
		if n := stuck.totals.Picture().Failed + stuck.totals.Picture().Moved; stuck.count() != 4 || n != 0 || stuck.done {
			t.Errorf("%d pins were tried 4 at a time, and %d counted", stuck.count(), n)
		}
		if paced.asked < 50 {
			t.Errorf("the source was asked %d times in a minute", paced.asked)
		}
		cancel()
		running.Wait()
	})
}

func TestOutcomes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &fakeSource{pins: slices.Concat(testPins(5, 1), testPins(3, 2), testPins(2, 3)), move: func(_ context.Context, task Task) (uint64, error) {
			return 0, []error{nil, nil, errors.New("no place"), fmt.Errorf("as it is: %w", agreement.ErrNothingToDo)}[task.Live]
		}}
		testMover(Budget{Pins: 100}, r).Round(t.Context())
		if now := r.totals.Picture(); r.failed != 3 || now.Moved != 5 || now.Failed != 3 || now.UnderWay != 0 {
			t.Errorf("%+v; told: %d", now, r.failed)
		}
	})
}

// A listing error counts as a failure, so that the listing is retried.
func TestUnreadable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unreadable := FewestFirst(func(context.Context) iter.Seq2[api.Pin, error] {
			return func(yield func(api.Pin, error) bool) { yield(api.Pin{}, errors.New("bad disk")) }
		}, func(api.Pin) (int, bool) { return 0, true })
		failed := -1
		source := once{&Work{Tasks: unreadable, Stands: func() bool { return true }, Done: func(n int) { failed = n }, Totals: &Totals{}}}
		testMover(Budget{Pins: 1}, &source).Round(t.Context())
		if failed != 1 {
			t.Errorf("%d failures were told", failed)
		}
	})
}

// once offers its work a single time.
type once struct{ work *Work }

func (o *once) Due() *Work {
	work := o.work
	o.work = nil
	return work
}

// Pins below their minimum are not delayed by the bytes of large, non-urgent pins.
func TestUrgentPinsSkipByteDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		large := &fakeSource{why: "drained", pins: testPins(100, 2), move: func(context.Context, Task) (uint64, error) { return 1 << 40, nil }}
		lost := &fakeSource{why: "lost", pins: testPins(10, 1)}
		for i := range lost.pins {
			lost.pins[i].ReplicationFactorMin = 2
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		m := testMover(Budget{Pins: 1000, Bytes: 1 << 20}, large)
		running.Go(func() { m.Run(ctx) })
		time.Sleep(time.Minute)
		before := large.count()
		running.Go(func() { m.serve(ctx, lost) })
		time.Sleep(time.Minute)
		if n := lost.count(); n != len(lost.pins) || large.count() != before {
			t.Errorf("%d of %d pins short of copies were moved, and %d others", n, len(lost.pins), large.count()-before)
		}
		cancel()
		running.Wait()
	})
}
