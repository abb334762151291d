package watch

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// hintDelay is the longest time from a completion to the poll that its report causes.
const hintDelay = reportInterval + 400*time.Millisecond

func TestCallsForAStuckPinDoNotDependOnItsSubscribers(t *testing.T) {
	inWorld(t, func(w *world) {
		stuck := w.accept(1, in(never), w.Members()...)
		for range 5 {
			w.subscriber(Options{}).Add("a", stuck...)
		}
		if calls, _ := w.run(15 * time.Second); calls > 5*3 {
			t.Errorf("%d calls in 15 s, want at most 5 to each holder", calls)
		}
		if calls, _ := w.run(20 * maxPause); calls != 20*3 {
			t.Errorf("%d calls later, want 20 to each holder", calls)
		}
	})
}

func TestLateCompletionsAreNoticedPromptly(t *testing.T) {
	for _, silent := range []bool{false, true} {
		inWorld(t, func(w *world) {
			w.silent = silent
			s := w.subscriber(Options{})
			s.Add("a", w.accept(20, in(never))...)
			late := append(w.accept(30, func(i int) time.Duration { return time.Duration(i*i) * 411 * time.Millisecond }),
				w.accept(1, in(20*time.Minute))...)
			s.Add("a", late...)
			w.run(21 * time.Minute)
			w.wantDelay(late, hintDelay)
		})
	}
}

func TestPollsFollowABulkWrite(t *testing.T) {
	slow.Test(t)
	inWorld(t, func(w *world) {
		const count, rate = 200_000, 5000
		cids := w.accept(count, func(i int) time.Duration { return time.Second + time.Duration(i)*time.Second/rate })
		w.subscriber(Options{}).Add("a", cids...)
		_, polls := w.run(count/rate*time.Second + 5*time.Second)
		w.wantDelay(cids, 2*time.Second)
		w.mu.Lock()
		defer w.mu.Unlock()
		if len(w.schedule.spans) > 0 || polls > 5*count/2 {
			t.Errorf("%d polls for %d pins, and %d spans are left", polls, count, len(w.schedule.spans))
		}
	})
}

// Pins that can never be fetched delay no other pin, cost a fixed rate, and are still polled.
func TestDeadPinsStarveNoOthers(t *testing.T) {
	slow.Test(t)
	inWorld(t, func(w *world) {
		s, dead := w.subscriber(Options{}), w.accept(100_000, in(never))
		s.Add("a", dead...)
		w.run(300 * time.Millisecond)
		one, many := w.accept(1, in(200*time.Millisecond)), w.accept(5000, func(i int) time.Duration { return time.Duration(i) * time.Millisecond })
		s.Add("a", one...)
		s.Add("b", many...)
		w.run(10 * time.Second)
		w.wantDelay(one, 400*time.Millisecond)
		w.wantDelay(many, 2*time.Second)

		large, named, unnamed := w.accept(1, in(100*time.Second)), dead[90_000:90_001], dead[50_000:50_001]
		w.with(func() {
			w.pin(large[0]).fetching, w.pin(named[0]).done, w.pin(unnamed[0]).done = true, w.now(), w.now()
			w.stalls = &api.Stalls{Resumed: 1, Latest: named}
		})
		s.Add("b", large...)
		lap := time.Duration(len(dead)/sweepRate+5) * time.Second
		_, polls := w.run(lap)
		w.wantDelay(large, 500*time.Millisecond)
		w.wantDelay(named, hintDelay)
		w.wantDelay(unnamed, lap)
		if rate := float64(polls) / lap.Seconds(); rate > 1.05*(eagerRate+sweepRate) {
			t.Errorf("%.0f polls per second", rate)
		}
		w.run(lap)
		if _, polls = w.run(time.Minute); polls > 60*sweepRate/dormantPrice+2*spanPins {
			t.Errorf("%d polls in an idle minute", polls)
		}
	})
}

func TestNamespacesShareTheSweep(t *testing.T) {
	inWorld(t, func(w *world) {
		s := w.subscriber(Options{Lazy: true})
		s.Add("a", w.accept(20_000, in(never))...)
		late := w.accept(1, in(hintedFor))
		s.Add("b", late...)
		w.run(hintedFor + 5*time.Second)
		w.wantDelay(late, hintDelay)
	})
}

func TestSpansOfSinglePinsAreMerged(t *testing.T) {
	var s schedule
	now := time.Unix(1e9, 0)
	for i := range 20 * spanPins {
		now = now.Add(roundInterval)
		s.put(&entry{cid: cidOf(i)}, group{[]string{"a", "b"}[i%2], single}, now)
		s.compact(now)
	}
	if n := len(s.spans); n > 20+int(dormantAfter/roundInterval) {
		t.Errorf("%d spans", n)
	}
	if s.compact(now.Add(dormantAfter)); len(s.spans) != 20 {
		t.Errorf("%d spans after merging", len(s.spans))
	}
}

func TestFrozenHolderDelaysNoOthers(t *testing.T) {
	inWorld(t, func(w *world) {
		w.frozen = "a"
		shared, other := w.accept(1, in(0), "a", "b"), w.accept(1, in(200*time.Millisecond), "b", "c")
		w.subscriber(Options{Partial: true}).Add("a", shared...)
		w.subscriber(Options{}).Add("a", other...)
		u, err := w.Wait(w.t.Context(), "a", shared[0], func(Update) (bool, error) { return true, nil })
		if err != nil || u.Partial || u.Copies().Unreachable != 1 || u.Copies().Complete != 1 {
			t.Errorf("the wait for all holders ended with %+v, %v", u, err)
		}
		w.wantDelay(shared, 500*time.Millisecond)
		w.wantDelay(other, 200*time.Millisecond)
	})
}

func TestWaitSeesARemovalAtOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		c := w.accept(1, in(never))[0]
		gone := func(u Update) (bool, error) { return u.Gone, nil }
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
		defer cancel()
		if _, err := w.Wait(ctx, "a", c, gone); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
		time.AfterFunc(time.Minute-w.now(), func() { w.with(func() { w.pin(c).gone, w.changes = true, []api.Change{{Index: 1, Cid: c}} }) })
		if _, err := w.Wait(w.t.Context(), "a", c, gone); err != nil || w.now() > time.Minute+2*roundInterval {
			t.Errorf("ended at %s with %v", w.now(), err)
		}
	})
}

func TestFreshQueriesShareCallsButNoEarlierAnswers(t *testing.T) {
	inWorld(t, func(w *world) {
		const complete = 100 * time.Microsecond // while the first calls are in flight
		c := w.accept(1, in(complete))[0]
		var callers sync.WaitGroup
		for i := range 200 {
			callers.Go(func() {
				began := time.Duration(i) * time.Microsecond
				time.Sleep(began)
				if got, err := w.Fresh(w.t.Context(), c); err != nil || began >= complete && !got[0].Copies().HasCopy() {
					t.Errorf("query %d: %+v, %v", i, got, err)
				}
			})
		}
		if callers.Wait(); w.calls != urgent.maxCalls()+1 || w.now() > 2*time.Millisecond {
			t.Errorf("%d calls in %s", w.calls, w.now())
		}
	})
}

// row is the number of a pin plus one.
type row int

func (r row) Pin() (string, api.Cid) { return "a", cidOf(int(r) - 1) }

// backlog watches all unsettled pins with room for limit items, and calls settled after each batch.
func (w *world) backlog(limit int, settled func(*Backlog[row])) {
	scan := func(_ string, after row) iter.Seq2[row, error] {
		return func(yield func(row, error) bool) {
			defer w.locked()()
			for r := after + 1; int(r) <= len(w.pins) && (w.pins[r-1].settled > 0 || yield(r, nil)); r++ {
			}
		}
	}
	b, found, always := NewBacklog(w.Subscribe(Options{Partial: true}), scan), row(0), make(chan struct{})
	b.limit = limit
	close(always)
	table := Table{Changed: func() <-chan struct{} { return always }, Report: func(error) {}}
	table.Find = func() error {
		var rows []row
		for found = range scan("a", found) {
			rows = append(rows, found)
		}
		b.Offer("a", rows)
		return nil
	}
	table.Settle = func(_ context.Context, updates []Update) error {
		for _, u := range updates {
			b.Keep(u, slices.DeleteFunc(slices.Clone(b.Items(u.Pin.Cid)), func(row) bool { return w.settles(u) }))
		}
		w.with(func() { settled(b) })
		return nil
	}
	w.background(func(ctx context.Context) { b.Run(ctx, table) })
}

func TestStreamOfPinsIsAskedOnceInFewBatches(t *testing.T) {
	inWorld(t, func(w *world) {
		batches := 0
		w.backlog(backlogItems, func(*Backlog[row]) { batches++ })
		var cids []api.Cid
		for range 1000 {
			cids = append(cids, w.accept(5, in(min(w.now()/10, 150*time.Millisecond)), "a", "b")...)
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(time.Second)
		w.wantDelay(cids, 800*time.Millisecond)
		defer w.locked()()
		if w.polls != 2*len(cids) || w.calls > 2*22 || batches > 22 {
			t.Errorf("%d statuses in %d calls and %d batches for %d pins in 10 s", w.polls, w.calls, batches, len(cids))
		}
	})
}

func TestBacklogLargerThanMemory(t *testing.T) {
	inWorld(t, func(w *world) {
		const limit = 2048
		bulkWrite := w.accept(3*limit, func(i int) time.Duration { return time.Duration(i) * time.Millisecond })
		dead := w.accept(2*limit, in(never))
		w.backlog(limit, func(b *Backlog[row]) {
			if b.total > limit/2+1 {
				t.Errorf("%d items", b.total)
			}
		})
		w.run(2 * time.Minute)
		w.wantDelay(bulkWrite, hintDelay)
		one, late := w.accept(1, in(0)), []api.Cid{dead[0], dead[limit], dead[2*limit-1]}
		for _, c := range late {
			w.with(func() { w.pin(c).done = w.now() })
		}
		w.run(4 * time.Minute)
		w.wantDelay(one, 300*time.Millisecond)
		w.wantDelay(late, 4*time.Minute)
	})
}

func TestStalledPinsAreListedWhenReportsChange(t *testing.T) {
	inWorld(t, func(w *world) {
		w.stalls = &api.Stalls{}
		stuck := w.accept(1, in(never))
		var last, pass int
		var resumed []api.Cid
		defer w.OnStalled(func(news Stalled) {
			defer w.locked()()
			if pass += len(news.Pins); news.Holder == "a" && news.Last {
				last, pass = pass, 0
			}
			resumed = append(resumed, news.Resumed...)
		})()
		expect := func(stalls *api.Stalls, d time.Duration, calls, pins int) {
			t.Helper()
			w.with(func() { w.stalls = stalls })
			got, _ := w.run(d)
			defer w.locked()()
			if got != calls || last != pins {
				t.Errorf("%d calls found %d pins, want %d and %d", got, last, calls, pins)
			}
		}
		w.run(5 * surveyInterval / 2)
		expect(&api.Stalls{}, maxPause, 3, 1)
		w.accept(1, in(never))
		expect(&api.Stalls{Began: 1}, 10*time.Second, 3, 2)
		expect(&api.Stalls{Began: 1, Resumed: 1, Latest: stuck}, 4*time.Second, 0, 2)
		expect(&api.Stalls{Began: 1, Resumed: 9}, 4*time.Second, 3, 2) // it does not name them
		expect(nil, 5*listInterval, 5*3, 2)
		w.accept(3*listPage, in(never))
		w.with(func() { w.stalls = &api.Stalls{Began: 2} })
		w.run(time.Minute)
		_, listed := w.run(100 * time.Second)
		defer w.locked()()
		if listed > 100*listRate+2*listPage || last != 3*listPage+2 || !slices.Contains(resumed, stuck[0]) {
			t.Errorf("%d statuses were listed, the last pass had %d, and %v resumed", listed, last, resumed)
		}
	})
}

func TestManyHoldersShareTheBurstOfListings(t *testing.T) {
	inWorld(t, func(w *world) {
		const stalled, seconds = 200, 40
		for i := range 37 {
			w.others = append(w.others, peer.ID(strconv.Itoa(i)))
		}
		w.accept(stalled, in(never), w.Members()...)
		w.stalls = &api.Stalls{}
		defer w.OnStalled(func(Stalled) {})()
		for i := range uint64(seconds) {
			w.with(func() { w.stalls = &api.Stalls{Began: i} })
			time.Sleep(time.Second)
		}
		defer w.locked()()
		if pass := stalled * len(w.Members()); w.listed < pass || w.listed > seconds*listRate+listBurst+2*pass {
			t.Errorf("%d statuses were listed; one pass has %d", w.listed, pass)
		}
	})
}

// A stream of single pins that take long uses the whole budget, in spans that may overdraw it.
func TestSmallSpansStarveNoLargeOnes(t *testing.T) {
	inWorld(t, func(w *world) {
		s, late := w.subscriber(Options{}), w.accept(100, in(hintedFor+time.Minute))
		s.Add("a", late...)
		w.run(hintedFor)
		for range 600 {
			s.Add("b", w.accept(4, in(50*time.Second))...)
			w.run(200 * time.Millisecond)
		}
		w.wantDelay(late, maxPause)
	})
}

func TestShardsAreAskedOnlyForSubscribersThatReadThem(t *testing.T) {
	inWorld(t, func(w *world) {
		var surveys atomic.Int64
		w.deps.WithShards = func(context.Context, []Update) { surveys.Add(1) }
		stuck := w.accept(1, in(never))
		w.pin(stuck[0]).sharding = &api.Sharding{State: api.ShardsJoining}
		w.subscriber(Options{SkipShards: true}).Add("a", stuck...)
		w.run(time.Minute)
		if _, polls := w.run(10 * maxPause); polls == 0 || polls > 11 || surveys.Load() > 0 {
			t.Errorf("%d polls, and %d of the shards", polls, surveys.Load())
		}
		w.subscriber(Options{}).Add("a", stuck...)
		if w.run(time.Second); surveys.Load() == 0 {
			t.Error("the second subscriber got no poll of the shards")
		}
	})
}
