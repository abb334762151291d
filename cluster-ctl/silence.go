package main

import (
	"sync"
	"time"
)

// silenceLimit is how long an upload may make no progress before the user is told.
const silenceLimit = 10 * time.Second

// silenceNotice is what the user is told then.
const silenceNotice = "no progress for 10 seconds; waiting for the peers to store the content and confirm their copies"

// silence calls notify when silenceLimit has passed after the last restart. It is safe for concurrent use.
type silence struct {
	notify func()

	mu    sync.Mutex
	timer *time.Timer // nil while it is stopped
}

func (s *silence) restart() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Reset(silenceLimit)
		return
	}
	s.timer = time.AfterFunc(silenceLimit, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.timer != nil {
			s.notify()
		}
	})
}

// stop returns when notify is not running, and will not run before the next restart.
func (s *silence) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Stop()
		s.timer = nil
	}
}
