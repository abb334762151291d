package decode

import (
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

const (
	minPatience = time.Second
	avoidFor    = 30 * time.Second
)

// slowPeers remembers the peers that have failed or kept a read waiting, and sent nothing since.
type slowPeers struct {
	mu    sync.Mutex
	until map[peer.ID]time.Time
	wait  time.Duration // about the longest that recent blocks took
}

func (s *slowPeers) has(id peer.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.until[id])
}

func (s *slowPeers) add(id peer.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.until == nil {
		s.until = map[peer.ID]time.Time{}
	}
	s.until[id] = time.Now().Add(avoidFor)
}

func (s *slowPeers) delivered(id peer.ID, after time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.until, id)
	s.wait = max(after, s.wait-s.wait/8)
}

// patience returns how long a read waits for a peer's next block. It is longer on slow links, to whose load
// decoding would only add.
func (s *slowPeers) patience() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(minPatience, 3*s.wait)
}
