package decode

import (
	"sync"
	"time"
)

const minPatience = time.Second

// latency tracks how long blocks from other peers take.
type latency struct {
	mu   sync.Mutex
	wait time.Duration // about the longest that recent blocks took
}

func (s *latency) delivered(after time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wait = max(after, s.wait-s.wait/8)
}

// patience returns how long a read waits for a peer's next block. It is longer on slow links, to whose load
// decoding would only add.
func (s *latency) patience() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(minPatience, 3*s.wait)
}
