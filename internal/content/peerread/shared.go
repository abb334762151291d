package peerread

import (
	"context"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

const (
	// maxSilence is how long other requests wait for a fetch that gets no block, and maxBusy for one whose own
	// request does not take the next. They then fetch the blocks themselves.
	maxSilence = 3 * time.Second
	maxBusy    = 100 * time.Millisecond
	// maxRecentBytes and recentAge limit the blocks that are kept for requests that are a little behind.
	maxRecentBytes = 16 << 20
	recentAge      = 5 * time.Second
)

// shared lets concurrent requests use one another's fetches.
type shared struct {
	limit int // of recentBytes

	mu          sync.Mutex
	slots       map[cid.Cid]*slot // being fetched, or in recent
	recent      []*slot           // oldest first
	recentBytes int
	readers     map[cid.Cid]int // requests in progress that have fetched, by their root
}

// slot is a block that one request fetches for all. The fields below done are valid once that is closed.
type slot struct {
	id   cid.Cid
	done chan struct{}

	block   blocks.Block // nil if the fetch was given up
	arrived time.Time
	failed  bool // the members failed or were silent, so another fetch is not worth waiting for
}

func (s *slot) weight() int { return entryOverhead + cap(s.block.RawData()) }

// await reports whether the slot's fetch has ended within maxSilence. One that gets other blocks first may take longer.
func (s *slot) await(ctx context.Context) bool {
	select {
	case <-s.done:
		return true
	case <-ctx.Done():
	case <-time.After(maxSilence):
	}
	return false
}

// enter counts a request as a reader of root until leave is called.
func (s *shared) enter(root cid.Cid) (leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers[root]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.readers[root]--; s.readers[root] == 0 {
			delete(s.readers, root)
		}
		s.trim()
	}
}

// trim drops the recent blocks that exceed the limits, and all once no request is left. The lock is held.
func (s *shared) trim() {
	for len(s.recent) > 0 && (len(s.readers) == 0 || s.recentBytes > s.limit || time.Since(s.recent[0].arrived) > recentAge) {
		oldest := s.recent[0]
		s.recent[0], s.recent, s.recentBytes = nil, s.recent[1:], s.recentBytes-oldest.weight()
		s.remove(oldest)
	}
}

func (s *shared) remove(old *slot) {
	if s.slots[old.id] == old {
		delete(s.slots, old.id)
	}
}

// clear keeps later requests from the recent blocks and from the fetches in progress.
func (s *shared) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.slots)
	s.recent, s.recentBytes = nil, 0
}

// flight is one call to the members. Its request does the work, so it ends with that request.
type flight struct {
	shared *shared
	root   cid.Cid
	ids    []cid.Cid
	open   map[cid.Cid]*slot // guarded by shared.mu
}

// claim divides the blocks into those that the caller must fetch, and those of other calls.
func (s *shared) claim(root cid.Cid, wanted []cid.Cid) (own *flight, joined []*slot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trim()
	own = &flight{shared: s, root: root, open: make(map[cid.Cid]*slot, len(wanted))}
	for _, id := range wanted {
		if existing := s.slots[id]; existing == nil {
			created := &slot{id: id, done: make(chan struct{})}
			s.slots[id], own.open[id], own.ids = created, created, append(own.ids, id)
		} else if own.open[id] == nil {
			joined = append(joined, existing)
		}
	}
	return own, joined
}

// publish passes a block to those who wait for it, and keeps it if another request reads the same root.
func (f *flight) publish(b blocks.Block) {
	s := f.shared
	s.mu.Lock()
	defer s.mu.Unlock()
	filled := f.open[b.Cid()]
	if filled == nil {
		return
	}
	delete(f.open, filled.id)
	filled.block, filled.arrived = b, time.Now()
	close(filled.done)
	if s.readers[f.root] < 2 {
		s.remove(filled)
		return
	}
	s.recent, s.recentBytes = append(s.recent, filled), s.recentBytes+filled.weight()
	s.trim()
}

// abandon releases those who wait for the blocks that have not arrived.
func (f *flight) abandon(failed bool) {
	f.shared.mu.Lock()
	defer f.shared.mu.Unlock()
	for _, open := range f.open {
		open.failed = failed
		f.shared.remove(open)
		close(open.done)
	}
	f.open = nil
}

// fetchFrom calls the members. It passes each block to arrived, which must not block, and then to deliver.
type fetchFrom func(ids []cid.Cid, arrived func(blocks.Block), deliver func(blocks.Block) bool) error

func (f *flight) run(ctx context.Context, fetch fetchFrom, deliver func(blocks.Block) bool) (err error) {
	if len(f.ids) == 0 {
		return nil
	}
	defer func() { f.abandon(err != nil && ctx.Err() == nil) }()
	silent := time.AfterFunc(maxSilence, func() { f.abandon(true) })
	defer silent.Stop()
	return fetch(f.ids, f.publish, func(b blocks.Block) bool {
		defer silent.Reset(maxSilence)
		defer time.AfterFunc(maxBusy, func() { f.abandon(false) }).Stop()
		return deliver(b)
	})
}

// sharedRounds is how often a call waits for other requests, which may end or be slow, before it fetches alone.
const sharedRounds = 3

// read delivers each wanted block until deliver returns false. A call finishes its own flight before it waits for
// another, so none waits in a circle.
func (s *shared) read(ctx context.Context, root cid.Cid, wanted []cid.Cid, fetch fetchFrom, deliver func(blocks.Block) bool) error {
	missing := slices.Clone(wanted)
	take := func(b blocks.Block) bool {
		missing = slices.DeleteFunc(missing, b.Cid().Equals)
		more := deliver(b)
		if !more {
			missing = nil
		}
		return more
	}
	for round, failed := 0, false; round < sharedRounds && !failed && len(missing) > 0; round++ {
		own, joined := s.claim(root, missing)
		err, left := own.run(ctx, fetch, take), false
		for _, other := range joined {
			if len(missing) == 0 {
				return nil
			}
			ended := other.await(ctx)
			if ctx.Err() != nil { // a denylist may have ended the request
				return ctx.Err()
			} else if !ended {
				left, failed = true, true
				break
			} else if other.block != nil {
				take(other.block)
			} else {
				left, failed = true, failed || other.failed
			}
		}
		if !left { // otherwise the error might not be that of the first missing block
			return err
		}
		failed = failed || err != nil
	}
	if len(missing) == 0 {
		return nil
	}
	return fetch(slices.Clone(missing), func(blocks.Block) {}, deliver)
}
