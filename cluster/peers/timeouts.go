package peers

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// timeoutCooldown is how long calls to a peer fail at once after one timed out. The leader takes
// longer to mark the peer down, and until then every call would wait for the full timeout.
const timeoutCooldown = 15 * time.Second

// recentTimeouts records when calls to peers timed out.
type recentTimeouts struct {
	mu    sync.Mutex
	since map[peer.ID]time.Time
}

// get returns when a call to a peer timed out, if that was within timeoutCooldown.
func (s *recentTimeouts) get(id peer.ID) (time.Time, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	since, timedOut := s.since[id]
	if timedOut && time.Since(since) > timeoutCooldown {
		delete(s.since, id)
		timedOut = false
	}
	return since, timedOut
}

func (s *recentTimeouts) record(id peer.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since == nil {
		s.since = map[peer.ID]time.Time{}
	}
	s.since[id] = time.Now()
}

// Ask runs call unless the member is unreachable, and records a timeout. A fast failure is not
// recorded, because repeating it costs little.
func (c *Peers) Ask(ctx context.Context, member peer.ID, call func() error) error {
	if err := c.Reachable(member); err != nil {
		return err
	}
	asked := time.Now()
	err := call()
	c.Unanswered(ctx, member, asked, err)
	return err
}

// Unanswered records a timeout if a call that started at asked failed after nearly the full Timeout.
func (c *Peers) Unanswered(ctx context.Context, member peer.ID, asked time.Time, err error) {
	if api.CodeOf(err) == api.CodeUnavailable && ctx.Err() != context.Canceled && time.Since(asked) >= c.deps.Timeout*9/10 {
		c.timeouts.record(member)
	}
}
