package ratelimit_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/node/internal/ratelimit"
)

const block = 256 << 10

// fetch simulates a fetch whose blocks arrive instantly.
func fetch(ctx context.Context, p *ratelimit.Reservation, blocks int, heartbeat func()) error {
	defer p.Close()
	for blocks > 0 {
		some := p.BatchSize(blocks, 0)
		if err := p.Wait(ctx, some, heartbeat); err != nil {
			return err
		}
		for range some {
			p.Received(block)
		}
		blocks -= some
	}
	return p.Wait(ctx, 0, heartbeat)
}

// Concurrent fetches stay within the limit, however many and however small.
func TestLimitHolds(t *testing.T) {
	for name, test := range map[string]struct{ fetches, blocks int }{"a few large ones": {4, 100}, "many small ones": {400, 1}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, began := ratelimit.New(4*block), time.Now()
				var all sync.WaitGroup
				for i := range test.fetches {
					all.Go(func() {
						if err := fetch(t.Context(), b.NewReservation(i%2 == 0), test.blocks, func() {}); err != nil {
							t.Error(err)
						}
					})
				}
				all.Wait()
				if took := time.Since(began); took < 99*time.Second || took > 101*time.Second {
					t.Errorf("400 blocks of a quarter of a second each took %s", took)
				}
				if b.Waited() < 99*time.Second {
					t.Errorf("they waited for %s", b.Waited())
				}
			})
		})
	}
}

// One foreground fetch gets half of the rate against any number of background fetches, and all of
// it when alone.
func TestLanesShareRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := ratelimit.New(4 * block)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var background sync.WaitGroup
		beats := make([]int, 30)
		for i := range beats {
			background.Go(func() {
				if err := fetch(ctx, b.NewReservation(true), 1<<20, func() { beats[i]++ }); !errors.Is(err, context.Canceled) {
					t.Error(err)
				}
			})
		}
		for _, alone := range []bool{false, true} {
			began := time.Now()
			if err := fetch(t.Context(), b.NewReservation(false), 100, func() {}); err != nil {
				t.Error(err)
			}
			want := 50 * time.Second
			if alone {
				want = 25 * time.Second
			}
			if took := time.Since(began); took < want-3*time.Second || took > want+3*time.Second {
				t.Errorf("alone %t: 25 seconds' worth took %s", alone, took)
			}
			cancel()
			background.Wait()
		}
		for i, n := range beats {
			if n < 30 {
				t.Errorf("fetch %d waited for 50 seconds and gave %d signs of life", i, n)
			}
		}
	})
}

// The balance of a closed reservation carries over, whether positive or negative.
func TestBalanceCarriesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := ratelimit.New(4 * block)
		began := time.Now()
		for range 40 { // each gets one block, reserves more, and is cancelled
			p := b.NewReservation(false)
			p.Received(block)
			if err := p.Wait(t.Context(), p.BatchSize(10, 0), func() {}); err != nil {
				t.Error(err)
			}
			p.Close()
		}
		if took := time.Since(began); took < 9*time.Second || took > 11*time.Second {
			t.Errorf("40 blocks took %s", took)
		}
	})
}

func TestUnlimited(t *testing.T) {
	p := ratelimit.New(0).NewReservation(false)
	if n := p.BatchSize(500, 100); n != 500 {
		t.Errorf("%d of 500 blocks may be asked for", n)
	}
	if err := fetch(t.Context(), p, 1000, nil); err != nil || ratelimit.New(0).Waited() != 0 {
		t.Error(err)
	}
}
