package deciding

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// partLines is how many lines of bulk writes are decided together while others
	// write single pins. Each costs an entry of the log, and more make those wait.
	partLines = 128
	// gapTimes is how many times as long as a part the gap after it is. What the
	// other peers and the trackers do about a part comes when it is decided.
	gapTimes = 2
	// gapMost is how long a gap is at most: a part may take long because peers
	// are waited for, and nobody needs that time.
	gapMost = 500 * time.Millisecond
	// lately is for how long after a single write more are expected.
	lately = 100 * time.Millisecond
	// busyWrites are so many that the leader has no time to spare.
	busyWrites = 8
	// heldMost is for how long a chunk leaves room for others. Whoever sent it waits
	// for rpc's time of a call at most, and slow peers need much of that themselves.
	heldMost = 5 * time.Second
)

// gaps are what bulk writes leave between their lines for single writes. While
// somebody writes single pins, the lines of all bulk writes are decided in small
// parts, one after the other, and each is followed by a gap. So a single write waits
// for one small part at most, and most of the leader's time is for those. While there
// are none, bulk writes know nothing of one another. Nor does a chunk that was held
// up for long enough: it goes on at once, with all that is left of it.
type gaps struct {
	turn chan struct{} // has room for who decides a part
	free time.Time     // when the last gap ends; under turn

	mu      sync.Mutex
	singles int       // single writes under way
	last    time.Time // when one ended last
}

func newGaps() *gaps { return &gaps{turn: make(chan struct{}, 1)} }

// single notes a single write that begins; ended is to be called when it has.
func (g *gaps) single() (ended func()) {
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

// wanted says whether somebody writes single pins.
func (g *gaps) wanted() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.singles > 0 || !g.last.IsZero() && time.Since(g.last) < lately
}

// Busy says whether many single writes are under way: what can wait gives way to them.
func (g *gaps) Busy() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.singles >= busyWrites
}

// part waits until some of so many lines may be decided, and says how many; done
// lets the next ones in. From until on it waits for nothing. The error is that of ctx.
func (g *gaps) part(ctx context.Context, until time.Time, lines int) (size int, done func(), err error) {
	left := time.Until(until)
	if left <= 0 || !g.wanted() {
		return lines, func() {}, nil
	}
	enough := time.NewTimer(left)
	defer enough.Stop()
	select {
	case g.turn <- struct{}{}:
	case <-enough.C:
		return lines, func() {}, nil
	case <-ctx.Done():
		return 0, nil, context.Cause(ctx)
	}
	if wait := min(time.Until(g.free), time.Until(until)); wait > 0 && g.wanted() && !backoff.Sleep(ctx, wait) {
		<-g.turn
		return 0, nil, context.Cause(ctx)
	}
	began := time.Now()
	return min(lines, partLines), func() {
		now := time.Now()
		g.free = now.Add(min(gapTimes*now.Sub(began), gapMost))
		<-g.turn
	}, nil
}
