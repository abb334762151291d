package pintracker

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// startProbe starts a probing fetch and returns it with its context.
func startProbe(w *workerPool, class record.Class) (*fetch, context.Context) {
	ctx, cancel := context.WithCancelCause(context.Background())
	f := &fetch{class: class, startedAt: time.Now(), cancel: cancel, wall: time.Now}
	w.begin(f)
	return f, ctx
}

// mayStart reports whether a fetch of a class may start in lane 0.
func mayStart(w *workerPool, class record.Class) bool {
	allowed, _ := w.startable(time.Now())
	_, inLane := w.laneLoad(0)
	return allowed[class] && (class != record.Fresh || inLane)
}

// hasWorker requests a worker for f and reports whether it got one.
func hasWorker(w *workerPool, f *fetch) bool {
	select {
	case <-w.request(f):
		return true
	default:
		return false
	}
}

// An idle fetch gives up its worker and gets one again when blocks arrive. It is cancelled after
// the timeout, or when too many are parked.
func TestIdleFetchesAreParked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorkerPool(1, 2*time.Minute)
		f, ctx := startProbe(w, record.Fresh)
		next, _ := startProbe(w, record.Fresh)
		if !hasWorker(w, f) || hasWorker(w, next) {
			t.Fatal("one worker does not serve one")
		}
		time.Sleep(parkAfter)
		w.park(time.Now())
		if !hasWorker(w, next) || w.parkedCount() != 1 {
			t.Fatal("a silent fetch keeps its worker")
		}
		w.end(next)
		f.progress(1, 1)
		w.park(time.Now())
		next, _ = startProbe(w, record.Fresh)
		if hasWorker(w, next) || w.parkedCount() != 0 {
			t.Fatal("a fetch that receives has no worker")
		}
		w.end(next)
		time.Sleep(2 * time.Minute)
		w.park(time.Now())
		if !errors.As(context.Cause(ctx), new(stallError)) {
			t.Fatal("a silent fetch goes on for ever")
		}
		w.end(f)
		dead, deadCtx := startProbe(w, record.Dead)
		for range parkedPerWorker {
			startProbe(w, record.Fresh)
		}
		time.Sleep(parkAfter)
		w.park(time.Now())
		if deadCtx.Err() != nil {
			t.Fatal("one is called off before most holders had time to answer")
		}
		time.Sleep(minParkedTime - parkAfter)
		w.park(time.Now())
		if !errors.As(context.Cause(deadCtx), new(stallError)) {
			t.Fatal("of too many silent ones, that of the worst class goes on")
		}
		w.end(dead)
		if w.parkedCount() != parkedPerWorker || len(w.running) != parkedPerWorker {
			t.Fatalf("%d of %d are parked", w.parkedCount(), len(w.running))
		}
		for i := range 2 { // otherwise unavailable content would be retried more often
			if allowed := mayStart(w, record.Fresh); allowed != (i == 0) {
				t.Fatalf("beside as many silent ones as there may be, and %d others: another may begin: %v", i, allowed)
			}
			startProbe(w, record.Fresh)
		}
	})
}

// Neither retries nor background classes may take all slots. Many more fetches may probe than there
// are workers.
func TestClassLimits(t *testing.T) {
	type share struct {
		class        record.Class
		begin, serve int
	}
	for limit, shares := range map[int][]share{
		16: {{record.Dead, 2, 2}, {record.Retry, 8, 8}, {record.Backlog, 86, 2}, {record.Low, 0, 0}, {record.Fresh, 32, 4}, {record.High, 4, 0}},
		2:  {{record.Backlog, 12, 1}, {record.Low, 0, 0}, {record.Fresh, 4, 1}, {record.High, 1, 0}},
		1:  {{record.Backlog, 6, 1}, {record.Fresh, 2, 0}, {record.High, 1, 0}},
	} {
		w := newWorkerPool(limit, time.Minute)
		var all []*fetch
		for _, c := range shares {
			got := 0
			for mayStart(w, c.class) {
				f, _ := startProbe(w, c.class)
				all = append(all, f)
				got++
			}
			if got != c.begin {
				t.Errorf("with %d workers %d of class %d begin, want %d", limit, got, c.class, c.begin)
			}
		}
		got := map[record.Class]int{}
		for _, f := range all {
			if hasWorker(w, f) {
				got[f.class]++
			}
		}
		for _, c := range shares {
			if got[c.class] != c.serve {
				t.Errorf("of %d workers class %d got %d, want %d", limit, c.class, got[c.class], c.serve)
			}
		}
	}
}

// Every class comes first at some turn.
func TestEveryClassHasItsTurn(t *testing.T) {
	first := map[record.Class]int{}
	const all = 16 * 5 * 17
	for turn := range uint(all) {
		first[classOrder(turn)[0]]++
	}
	for _, class := range classesByPriority {
		if first[class] < all/200 {
			t.Errorf("class %d is first at %d of %d turns", class, first[class], all)
		}
	}
}

// jumped returns t as it would read after the wall clock was set, with the same monotonic time. It
// mirrors the fields of time.Time.
func jumped(t time.Time, by time.Duration) time.Time {
	const nanosecondBits = 30
	wall := (*uint64)(unsafe.Pointer(&t))
	*wall += uint64(by/time.Second) << nanosecondBits
	return t
}

// Setting the clock neither cancels a live fetch nor keeps an idle one alive.
func TestClockChangeCancelsNothing(t *testing.T) {
	now := time.Now()
	if back := jumped(now, 2*time.Hour); back.Sub(now) != 0 || back.Unix()-now.Unix() != 7200 {
		t.Fatalf("the test's own clock does not jump: %s, %s", now, back)
	}
	o := &fetch{startedAt: now, wall: time.Now}
	o.progress(1, 1)
	for _, by := range []time.Duration{2 * time.Minute, -2 * time.Minute, 20 * 365 * 24 * time.Hour, -10 * 365 * 24 * time.Hour} {
		if idle := o.idleFor(jumped(time.Now(), by)); idle < 0 || idle > time.Minute {
			t.Errorf("after a jump by %s the fetch counts as silent for %s", by, idle)
		}
	}
	late := jumped(time.Now().Add(3*time.Minute), -time.Hour)
	if idle := o.idleFor(late); idle < 3*time.Minute {
		t.Errorf("with the clock set back, a fetch without blocks for 3 minutes counts as silent for %s", idle)
	}
}

// Waiting for the node's rate limit or for a worker is not idle time. Starting other fetches would
// only lengthen the wait.
func TestWaitingIsNotIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorkerPool(1, 2*time.Minute)
		f, ctx := startProbe(w, record.Fresh)
		next, nextCtx := startProbe(w, record.Fresh)
		if !hasWorker(w, f) || hasWorker(w, next) {
			t.Fatal("one worker does not serve one")
		}
		for range 300 {
			f.progress(0, 0)
			time.Sleep(time.Second)
			w.park(time.Now())
		}
		if w.parkedCount() != 0 || ctx.Err() != nil || nextCtx.Err() != nil || f.lastBlock.Load() != nil {
			t.Errorf("%d are parked, %v, %v", w.parkedCount(), ctx.Err(), nextCtx.Err())
		}
		w.end(f)
		w.park(time.Now())
		if !hasWorker(w, next) || w.parkedCount() != 0 {
			t.Error("the next one has no worker, or counts as silent for as long as it waited")
		}
	})
}
