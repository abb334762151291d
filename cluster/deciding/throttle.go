package deciding

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// throttledLines is how many lines of a bulk write are applied at a time while single writes are
	// active. Larger parts delay single writes; smaller ones cost more log entries.
	throttledLines = 128
	// gapFactor is the pause after each part of a throttled bulk write, as a multiple of the part's
	// duration. The followers and trackers process the part in that time.
	gapFactor = 2
	// maxGap caps the pause between two parts, because a part can be slow merely from waiting for peers.
	maxGap = 500 * time.Millisecond
	// singleWriteWindow is how long after a single write more are expected.
	singleWriteWindow = 100 * time.Millisecond
	// busyWrites is the number of concurrent single writes at which the leader counts as busy.
	busyWrites = 8
	// maxThrottleTime limits how long one chunk is throttled. Its sender waits only for the RPC
	// timeout, and slow peers need much of that.
	maxThrottleTime = 5 * time.Second
)

// bulkThrottle gives single writes priority over bulk writes. While single writes are active, all
// bulk writes are decided in small parts, one at a time, each followed by an idle gap. A single
// write then waits for at most one part. Without single writes, or once a chunk has been throttled
// for maxThrottleTime, the chunk runs at full speed.
type bulkThrottle struct {
	running chan struct{} // one-slot lock, held while a part is decided
	gapEnd  time.Time     // end of the last gap; guarded by running

	mu      sync.Mutex
	singles int       // single writes in progress
	last    time.Time // when the last one ended
}

func newBulkThrottle() *bulkThrottle { return &bulkThrottle{running: make(chan struct{}, 1)} }

// beginSingle records the start of a single write. Call ended when it finishes.
func (g *bulkThrottle) beginSingle() (ended func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.singles++
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.singles--
		g.last = time.Now()
	}
}

// active reports whether single writes are in progress or were recently.
func (g *bulkThrottle) active() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.singles > 0 || !g.last.IsZero() && time.Since(g.last) < singleWriteWindow
}

// Busy reports whether many single writes are in progress. Background work should yield to them.
func (g *bulkThrottle) Busy() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.singles >= busyWrites
}

// acquire waits until a bulk write may continue and returns how many of its lines it may apply.
// Call done afterwards. Past the time until, it no longer waits. It fails only if ctx ends.
func (g *bulkThrottle) acquire(ctx context.Context, until time.Time, lines int) (size int, done func(), err error) {
	left := time.Until(until)
	if left <= 0 || !g.active() {
		return lines, func() {}, nil
	}
	timeout := time.NewTimer(left)
	defer timeout.Stop()
	select {
	case g.running <- struct{}{}:
	case <-timeout.C:
		return lines, func() {}, nil
	case <-ctx.Done():
		return 0, nil, context.Cause(ctx)
	}
	if wait := min(time.Until(g.gapEnd), time.Until(until)); wait > 0 && g.active() && !backoff.Sleep(ctx, wait) {
		<-g.running
		return 0, nil, context.Cause(ctx)
	}
	began := time.Now()
	return min(lines, throttledLines), func() {
		now := time.Now()
		g.gapEnd = now.Add(min(gapFactor*now.Sub(began), maxGap))
		<-g.running
	}, nil
}
