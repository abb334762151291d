package providers

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// repeatAfter is how long the result of a lookup stands if no block arrives.
	repeatAfter = 2 * time.Second
	// answerTime is how long a provider that was just reached has to send a block, before Finding says that it does not.
	answerTime = 2 * time.Second
	// workingInterval is less than the silence after which a busy tracker cancels a fetch.
	workingInterval = 8 * time.Second
)

// Search runs the lookups of one fetch, one at a time. It is safe for concurrent use. A nil Search looks up nothing.
type Search struct {
	finder   *Finder
	root     cid.Cid
	request  request
	hint     func() string
	cancel   context.CancelFunc
	running  sync.WaitGroup
	due      chan struct{} // signals that active was set
	received chan struct{} // signals that a block has arrived
	working  chan struct{} // see Working

	mu      sync.Mutex
	active  bool          // a lookup is queued or running
	latest  *lookup       // nil until one has begun
	block   cid.Cid       // that the fetch waits for; undefined once a block has arrived
	began   bool          // a lookup has begun since the last block arrived
	endedAt time.Time     // when such a lookup last ended; zero if none has
	reached []peer.ID     // by all lookups
	changed chan struct{} // closed when reached or active changes
	finding string        // of the lookup that ended last; empty once a block has arrived
	foundAt time.Time     // when finding last changed
}

// Start starts the search of a fetch, and returns it with the context for the fetch's bitswap sessions. The search
// must be closed. It is nil if f is. hint returns the text that follows a finding, and may block.
func (f *Finder) Start(ctx context.Context, pin api.Pin, hint func() string) (*Search, context.Context) {
	if f == nil {
		return nil, ctx
	}
	lookups, cancel := context.WithCancel(ctx)
	s := &Search{finder: f, root: pin.Cid.Cid, hint: hint, cancel: cancel,
		request: request{namespace: pin.Namespace, urgent: pin.Priority == api.PriorityHigh, pinnedAt: pin.LastRequested()},
		due:     make(chan struct{}, 1), received: make(chan struct{}, 1), working: make(chan struct{}, 1), changed: make(chan struct{})}
	f.add(s)
	s.running.Go(func() {
		for lookups.Err() == nil {
			select {
			case <-s.due:
				s.attempt(lookups)
				s.end()
			case <-lookups.Done():
			}
		}
	})
	return s, context.WithValue(ctx, searchKey{}, s)
}

// Close ends the lookup in progress and waits for it.
func (s *Search) Close() {
	if s != nil {
		s.finder.remove(s)
		s.cancel()
		s.running.Wait()
	}
}

// Look queues a lookup of the root and of a missing block, unless one is in progress or has just ended.
func (s *Search) Look(block cid.Cid) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.block = block
	s.schedule()
}

// Repeat is Look for the same block, or for the root if a block has arrived since the last call of Look.
func (s *Search) Repeat() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.block = cmp.Or(s.block, s.root)
	s.schedule()
}

// schedule asks for a lookup if one is due. s.mu must be held.
func (s *Search) schedule() {
	if s.block.Defined() && !s.active && (s.endedAt.IsZero() || time.Since(s.endedAt) >= repeatAfter) {
		s.active = true
		signal(s.due)
	}
}

// missing returns the block that the fetch waits for, or cid.Undef.
func (s *Search) missing() cid.Cid {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.block
}

// attempt waits for a slot and makes a lookup, unless blocks arrive first.
func (s *Search) attempt(ctx context.Context) {
	r, atRoot := s.request, s.missing() == s.root
	r.retry, r.urgent = atRoot && s.finder.missed.Contains(s.root), r.urgent || !atRoot
	t := s.finder.queue.enter(r)
	defer s.finder.queue.leave(t)
	waited := !t.isAdmitted()
	for !t.isAdmitted() && s.missing().Defined() && ctx.Err() == nil {
		select {
		case <-t.admitted:
		case <-s.received:
		case <-ctx.Done():
		}
	}
	s.mu.Lock()
	if !t.isAdmitted() || !s.block.Defined() || ctx.Err() != nil {
		s.mu.Unlock()
		return
	}
	if !s.began {
		defer s.signalWork(ctx, waited)()
	}
	// A provider that has sent the root is worth a dial at once. Those of dead content are not.
	l := &lookup{finder: s.finder, connected: s.connected, redial: s.block != s.root && !s.began, found: map[peer.ID]bool{}}
	keys := slices.Compact([]cid.Cid{s.root, s.block})
	s.latest, s.began = l, true
	s.mu.Unlock()
	if l.run(ctx, keys); l.reached == 0 {
		s.finder.missed.Add(s.root, struct{}{})
	} else {
		s.finder.missed.Remove(s.root)
	}
	if ctx.Err() == nil {
		s.keepFinding(l)
	}
}

// keepFinding records the result of a lookup that has ended, unless a block has arrived since it began.
func (s *Search) keepFinding(l *lookup) {
	finding := l.finding(s.missing()) + s.hint()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.began && finding != s.finding {
		s.finding, s.foundAt = finding, time.Now()
	}
}

// settledFinding returns the finding once it has stood for answerTime.
func (s *Search) settledFinding() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.foundAt) < answerTime {
		return ""
	}
	return s.finding
}

// signalWork signals Working until stop is called.
func (s *Search) signalWork(ctx context.Context, atOnce bool) (stop func()) {
	if atOnce {
		signal(s.working)
	}
	ctx, stop = context.WithCancel(ctx)
	s.running.Go(func() {
		for backoff.Sleep(ctx, workingInterval) {
			signal(s.working)
		}
	})
	return stop
}

// end schedules the next lookup if blocks have arrived since this one began, and the fetch is waiting again.
func (s *Search) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.active = false; s.began {
		s.endedAt = time.Now()
	}
	s.schedule()
	s.notify()
}

// signal sends to a channel of capacity 1 without blocking.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (s *Search) connected(id peer.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reached = append(slices.DeleteFunc(s.reached, func(other peer.ID) bool { return other == id }), id)
	s.reached = s.reached[max(len(s.reached)-maxFound, 0):]
	s.notify()
}

// notify wakes the calls of feed. s.mu must be held.
func (s *Search) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// feed sends the connected providers to a session until the lookup in progress ends.
func (s *Search) feed(ctx context.Context, out chan<- peer.AddrInfo) {
	for sent := map[peer.ID]bool{}; ; {
		s.mu.Lock()
		reached, active, changed := slices.Clone(s.reached), s.active, s.changed
		s.mu.Unlock()
		for _, id := range reached {
			if sent[id] || !s.finder.network.IsConnectedToPeer(ctx, id) {
				continue
			}
			select {
			case out <- peer.AddrInfo{ID: id}:
				sent[id] = true
			case <-ctx.Done():
				return
			}
		}
		if !active {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// Received notes that blocks have arrived, which withdraws a queued lookup.
func (s *Search) Received() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.block, s.began, s.endedAt, s.finding = cid.Undef, false, time.Time{}, ""
	signal(s.received)
}

// Working signals that the first lookup since the last block has left the queue, and then that it is still running.
func (s *Search) Working() <-chan struct{} {
	if s == nil {
		return nil
	}
	return s.working
}

// Pending reports whether the first lookup since the last block is still queued or running.
func (s *Search) Pending() bool {
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.active && s.endedAt.IsZero()
}

// Reached lists the providers to which lookups have connected.
func (s *Search) Reached() []peer.ID {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.reached)
}

// Explain adds the state of the search to the error of a fetch that has ended without its blocks.
func (s *Search) Explain(err error) error {
	if s == nil {
		return err
	}
	s.mu.Lock()
	latest, block, began := s.latest, s.block, s.began
	s.mu.Unlock()
	state := trackerseam.Lookup{Queued: block.Defined() && !began}
	if block.Defined() && began {
		state.Finding = latest.finding(block) + s.hint()
	}
	return state.Explain(err)
}
