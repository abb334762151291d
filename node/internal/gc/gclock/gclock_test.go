package gclock

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	patience = 5 * time.Second
	limit    = time.Minute
)

func hold(t *testing.T, g *Lock, what string, linger time.Duration) func() {
	t.Helper()
	release, err := g.Lease(t.Context(), what, linger)
	if err != nil {
		t.Fatal(err)
	}
	return release
}

func beginWrite(t *testing.T, g *Lock) func() {
	t.Helper()
	release, err := g.BeginWrite(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return release
}

// exclude starts Exclude. The channel receives its release function, or is closed on error.
func exclude(t *testing.T, g *Lock) (<-chan func(), *error) {
	in, failed := make(chan func(), 1), new(error)
	go func() {
		defer close(in)
		release, err := g.Exclude(t.Context(), patience, limit)
		if err != nil {
			*failed = err
			return
		}
		in <- release
	}()
	synctest.Wait()
	return in, failed
}

func TestCollectorWaitsForLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, ctx := New(), t.Context()
		release := hold(t, g, "add", 0)
		in, _ := exclude(t, g)
		beginWrite(t, g)() // a write of the running lease passes
		select {
		case <-in:
			t.Fatal("the collector did not wait")
		default:
		}
		release()
		release()
		out := <-in
		// All writers wait while GC holds the lock.
		for _, enter := range []func(context.Context) (func(), error){g.BeginWrite, func(ctx context.Context) (func(), error) { return g.Lease(ctx, "add", 0) }} {
			short, cancel := context.WithTimeout(ctx, time.Second)
			if _, err := enter(short); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("entered during a collection: %v", err)
			}
			cancel()
		}
		out()
		beginWrite(t, g)()
		hold(t, g, "add", 0)()
	})
}

func TestStuckLeaseDoesNotBlockWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New()
		hold(t, g, "stuck add", 0)
		begin := time.Now()
		in, failed := exclude(t, g)
		for range 100 { // new leases wait for at most one attempt
			at := time.Now()
			release := hold(t, g, "add", 0)
			if waited := time.Since(at); waited > patience {
				t.Fatalf("an add waited %s", waited)
			}
			release()
			if err := Sleep(t.Context(), time.Second); err != nil {
				t.Fatal(err)
			}
		}
		if release, ok := <-in; ok {
			release()
			t.Fatal("the collector entered")
		}
		if api.CodeOf(*failed) != api.CodeUnavailable || !strings.Contains((*failed).Error(), "stuck add") {
			t.Errorf("the collector ended with %v", *failed)
		}
		if took := time.Since(begin); took < limit || took > 3*limit {
			t.Errorf("the collector gave up after %s", took)
		}
	})
}

func TestLeaseLingers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New()
		hold(t, g, "add", 10*time.Second)()
		begin := time.Now()
		in, _ := exclude(t, g)
		hold(t, g, "another add", 0)() // not blocked meanwhile
		if waited := time.Since(begin); waited != 0 {
			t.Errorf("an add waited %s for a lingering lease", waited)
		}
		(<-in)()
		if waited := time.Since(begin); waited != 10*time.Second {
			t.Errorf("the collector waited %s", waited)
		}
	})
}

func TestLeaseLingersWhileCollectorWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New()
		release := hold(t, g, "add", time.Second)
		begin := time.Now()
		in, _ := exclude(t, g)
		release()
		synctest.Wait()
		beginWrite(t, g)() // writes are not blocked meanwhile
		(<-in)()
		if waited := time.Since(begin); waited != time.Second {
			t.Errorf("the collector waited %s", waited)
		}
	})
}

func TestOneCollectorAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New()
		first, _ := exclude(t, g)
		release := <-first
		second, _ := exclude(t, g)
		select {
		case <-second:
			t.Fatal("two collectors are in")
		default:
		}
		release()
		(<-second)()
	})
}

func TestWritesDoNotStarveCollector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New()
		ctx, cancel := context.WithCancel(t.Context())
		var writers sync.WaitGroup
		for range 8 { // some write is always in progress
			writers.Go(func() {
				for ctx.Err() == nil {
					if release, err := g.BeginWrite(ctx); err == nil {
						_ = Sleep(ctx, 100*time.Millisecond)
						release()
					}
				}
			})
		}
		begin := time.Now()
		in, _ := exclude(t, g)
		(<-in)()
		if waited := time.Since(begin); waited > time.Second {
			t.Errorf("the collector waited %s", waited)
		}
		cancel()
		writers.Wait()
	})
}

// GC gets the lock even if some lease always lingers, and writers wait no longer than necessary.
func TestBusyPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New()
		ctx, cancel := context.WithCancel(t.Context())
		var writers sync.WaitGroup
		longest := make([]time.Duration, 8)
		for i := range longest {
			writers.Go(func() {
				for ctx.Err() == nil {
					begun := time.Now()
					if release, err := g.Lease(ctx, "put", 10*time.Second); err == nil {
						longest[i] = max(longest[i], time.Since(begun))
						_ = Sleep(ctx, 100*time.Millisecond)
						release()
					}
				}
			})
		}
		in, failed := exclude(t, g)
		release, ok := <-in
		if !ok {
			t.Errorf("the collector ended with %v", *failed)
		} else {
			release()
		}
		_ = Sleep(ctx, time.Second)
		cancel()
		writers.Wait()
		if most := slices.Max(longest); most > 4*patience {
			t.Errorf("a lease waited %s", most)
		}
	})
}

// GC gives up if leases linger longer than writers may be blocked.
func TestLongLinger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New()
		hold(t, g, "add", time.Hour)()
		in, failed := exclude(t, g)
		if _, ok := <-in; ok || api.CodeOf(*failed) != api.CodeUnavailable {
			t.Errorf("the collector ended with %v", *failed)
		}
	})
}

// New writers wait only briefly beside a slow lease. They wait longer only if GC would otherwise starve.
func TestExcludeBriefly(t *testing.T) {
	const brief = 250 * time.Millisecond
	for name, test := range map[string]struct {
		slow, each, longest time.Duration // of one lease; of those that always overlap; of their wait
		enters              bool
	}{
		"short leases":  {0, 200 * time.Millisecond, brief, true},
		"a slow lease":  {40 * time.Second, 200 * time.Millisecond, brief, true},
		"a stuck lease": {time.Hour, 200 * time.Millisecond, brief, false},
		"long leases":   {0, 3 * time.Second, patience, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := New()
			defer time.AfterFunc(test.slow, hold(t, g, "add", 0)).Stop()
			ctx, cancel := context.WithCancel(t.Context())
			var writers sync.WaitGroup
			for range 4 {
				writers.Go(func() {
					for begun := time.Now(); ctx.Err() == nil; begun = time.Now() {
						if release, err := g.Lease(ctx, "write", 0); err == nil {
							if waited := time.Since(begun); waited > test.longest {
								t.Errorf("%s: a writer waited %s", name, waited)
							}
							_ = Sleep(ctx, test.each)
							release()
						}
					}
				})
				time.Sleep(test.each / 4)
			}
			release, err := g.ExcludeBriefly(ctx, new(bool), brief, patience, limit)
			if (err == nil) != test.enters {
				t.Errorf("%s: %v", name, err)
			} else if err == nil {
				release()
			}
			time.Sleep(time.Second)
			cancel()
			writers.Wait()
		})
	}
}
