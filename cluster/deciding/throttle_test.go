package deciding

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// While single writes are active, bulk writes run in small parts with idle gaps in between.
func TestBulkThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newBulkThrottle()
		begun := time.Now()
		never := begun.Add(time.Hour)
		part := func(want int, at time.Duration) (done func()) {
			t.Helper()
			size, done, err := g.acquire(t.Context(), never, 1000)
			if passed := time.Since(begun); size != want || err != nil || passed != at {
				t.Fatalf("%d lines after %s (%v), want %d after %s", size, passed, err, want, at)
			}
			return done
		}
		first := part(1000, 0)
		part(1000, 0)() // concurrently with the first
		first()

		ended := g.beginSingle()
		for turn := range time.Duration(5) {
			done := part(throttledLines, 30*turn*time.Millisecond)
			time.Sleep(10 * time.Millisecond)
			done()
		}
		done := part(throttledLines, 150*time.Millisecond)
		short, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		defer cancel()
		if _, _, err := g.acquire(short, never, 1000); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the cancelled caller got %v", err)
		}
		time.Sleep(time.Minute)
		done()
		done = part(throttledLines, time.Minute+160*time.Millisecond+maxGap) // the gap is capped
		done()

		ended()
		time.Sleep(singleWriteWindow)
		part(1000, time.Since(begun))()
	})
}

// Throttling delays no chunk for long, however many chunks there are and however slow the peers.
func TestBulkThrottleIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newBulkThrottle()
		defer g.beginSingle()()
		const slow = time.Second // per part, of any size
		var chunks sync.WaitGroup
		for range 4 * maxChunksInFlight {
			chunks.Go(func() {
				begun := time.Now()
				for lines := maxChunkLines; lines > 0; {
					size, done, err := g.acquire(t.Context(), begun.Add(maxThrottleTime), lines)
					if err != nil {
						t.Error(err)
						return
					}
					time.Sleep(slow)
					done()
					lines -= size
				}
				// It may start a part just before the limit, and then does the rest.
				if took := time.Since(begun); took > maxThrottleTime+2*slow {
					t.Errorf("a chunk took %s", took)
				}
			})
		}
		chunks.Wait()
	})
}
