package eventfeed

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// pageEvents is about how many events are read from the log at a time.
	pageEvents = 512
	// recentEvents is about how many of the latest events are kept in memory, in at most recentPages pages.
	recentEvents = 16384
	recentPages  = 64
	// The feed pauses after it has woken the subscribers, for longer if there are many. That bounds the time
	// spent on writing to their connections, and a busy cluster then sends several events in each write.
	pausePerSubscriber = 1500 * time.Microsecond
	minPause           = 5 * time.Millisecond
	maxPause           = 500 * time.Millisecond
)

// Log is this peer's copy of the event log. See state.Pinset.
type Log interface {
	Changed() <-chan struct{}
	LastEvent() api.EventID
	Events(after api.EventID, filter api.EventFilter, limit int) (events []api.Event, next api.EventID, err error)
	NamespaceCreated(name string) uint64
}

// Feed serves the subscribers of one peer. It does nothing while there are none.
type Feed struct {
	log    Log
	recent atomic.Pointer[recent]

	sent, dropped atomic.Uint64
	subscribers   atomic.Int64

	mu   sync.Mutex // serializes joining and leaving; guards stop
	stop func()     // ends the goroutine that publishes, and waits for it
}

// recent holds the latest events. It is never modified; the feed publishes a new one instead.
type recent struct {
	pages    []*page     // consecutive, oldest first
	last     api.EventID // where the last page ends
	replaced chan struct{}
}

// New returns the feed of a log. It starts nothing.
func New(log Log) *Feed { return &Feed{log: log} }

// Stats counts the subscribers of a feed.
type Stats struct {
	Subscribers int
	Sent        uint64 // events, counted for each subscriber
	Dropped     uint64 // streams that ended because the log no longer had their next event
}

// Stats returns the current counts.
func (f *Feed) Stats() Stats {
	return Stats{Subscribers: int(f.subscribers.Load()), Sent: f.sent.Load(), Dropped: f.dropped.Load()}
}

// join registers a subscriber. The first one starts the goroutine that publishes, and the last to leave ends it.
func (f *Feed) join() (leave func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.subscribers.Add(1) == 1 {
		f.recent.Store(&recent{last: f.log.LastEvent(), replaced: make(chan struct{})})
		ctx, cancel := context.WithCancel(context.Background())
		var running sync.WaitGroup
		running.Go(func() { f.publish(ctx) })
		f.stop = func() { cancel(); running.Wait() }
	}
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.subscribers.Add(-1) == 0 {
			f.stop()
			f.recent.Store(nil)
		}
	}
}

// publish reads new events and wakes the subscribers, until ctx is cancelled.
func (f *Feed) publish(ctx context.Context) {
	for {
		changed, old := f.log.Changed(), f.recent.Load()
		if last := f.log.LastEvent(); last != old.last {
			f.recent.Store(f.extend(old, last))
			close(old.replaced)
			if !backoff.Sleep(ctx, f.pause()) {
				return
			}
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// pause returns the least time between two wakings of the subscribers.
func (f *Feed) pause() time.Duration {
	return min(max(time.Duration(f.subscribers.Load())*pausePerSubscriber, minPause), maxPause)
}

// extend returns old with the events up to last. If they cannot be read, or are too many to keep, the result
// has no pages. Each subscriber then reads the log, and gets its own error.
func (f *Feed) extend(old *recent, last api.EventID) *recent {
	next := &recent{pages: slices.Clone(old.pages), last: old.last, replaced: make(chan struct{})}
	for read := 0; next.last.Compare(last) < 0 && read < recentEvents; {
		p, err := readPage(f.log, next.last, api.EventFilter{})
		if err != nil {
			break
		}
		next.pages, next.last, read = append(next.pages, p), p.last, read+len(p.events)
	}
	if next.last.Compare(last) < 0 || last.Compare(old.last) <= 0 { // the log goes back if a diverged pinset is replaced
		next.pages, next.last = nil, last
	}
	first := len(next.pages)
	for kept := 0; first > 0 && kept < recentEvents && len(next.pages)-first < recentPages; first-- {
		kept += len(next.pages[first-1].events)
	}
	next.pages = slices.Delete(next.pages, 0, first)
	return next
}

// pageAfter returns the page with the first event after a cursor, or nil if that is not in memory.
func (r *recent) pageAfter(cursor api.EventID) *page {
	for _, p := range slices.Backward(r.pages) {
		if p.after.Compare(cursor) <= 0 && cursor.Compare(p.last) < 0 {
			return p
		}
	}
	return nil
}
