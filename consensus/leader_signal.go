package consensus

import (
	"sync"
	"time"
)

// leaderSignal wakes the goroutines that wait for another leader. The zero value is ready to use.
type leaderSignal struct {
	mu      sync.Mutex
	changed chan struct{} // nil if nobody waits
	delayed *time.Timer   // of broadcastAfter; may be nil
}

// LeaderChanged returns a channel that is closed when this peer next finds or loses a leader. Call
// it before Leader. It may also close without a change, and a change during the start of Raft may be missed.
func (l *Log) LeaderChanged() <-chan struct{} {
	s := &l.leaderSignal
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

// broadcastAfter broadcasts after a delay, unless cancel is called first.
func (s *leaderSignal) broadcastAfter(delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.delayed == nil {
		s.delayed = time.AfterFunc(delay, s.broadcast)
		return
	}
	s.delayed.Reset(delay)
}

func (s *leaderSignal) cancel() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.delayed != nil {
		s.delayed.Stop()
	}
}

func (s *leaderSignal) broadcast() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}
