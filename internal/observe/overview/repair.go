package overview

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// repairReuse is the least time between two requests to the leader. The leader counts the
	// under-replicated pins for each, so a slow answer is reused for repairReuseFactor times as long as
	// it took, up to repairMaxReuse.
	repairReuse       = time.Second
	repairReuseFactor = 10
	repairMaxReuse    = 20 * time.Second
	zonesMaxReuse     = 2 * time.Second
	// repairMaxAge is the age from which an answer is no longer shown.
	repairMaxAge  = 30 * time.Second
	repairTimeout = 5 * time.Second
)

// repairCache fetches the leader's repair progress on demand and in the background, so that
// callers choose how long to wait, and many callers cause one request.
type repairCache struct {
	fetch  func(context.Context) (api.Repair, error)
	peers  func() string // identifies the leader and the states of the peers
	wanted chan struct{}

	mu      sync.Mutex
	last    api.Repair
	lastAt  time.Time     // zero if there is no answer
	lastOf  string        // peers when last was requested
	next    time.Time     // earliest time of the next request, unless peers has changed
	nextOf  string        // peers at the last request
	pending chan struct{} // closed when the current request ends; nil if there is none
}

func newRepairCache(fetch func(context.Context) (api.Repair, error), peers func() string) *repairCache {
	return &repairCache{fetch: fetch, peers: peers, wanted: make(chan struct{}, 1)}
}

// get returns a copy of the latest progress, or nil if there is no recent one. If a request is
// due, it waits for the answer until ctx ends.
func (c *repairCache) get(ctx context.Context) *api.Repair {
	if pending := c.request(c.peers()); pending != nil {
		select {
		case <-pending:
		case <-ctx.Done():
		}
	}
	peers := c.peers()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lastAt.IsZero() || time.Since(c.lastAt) >= repairMaxAge {
		return nil
	}
	out := c.last
	out.Sources = slices.Clone(out.Sources)
	if c.lastOf != peers { // what a further loss would do depends on them
		out.Zones = nil
	}
	return &out
}

// request starts a request if one is due, and returns the channel of the current one, if any.
func (c *repairCache) request(peers string) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending == nil && (!time.Now().Before(c.next) || peers != c.nextOf && len(c.last.Zones) > 0) {
		c.pending, c.nextOf = make(chan struct{}), peers
		c.wanted <- struct{}{} // cannot block: run took the last one before it cleared pending
	}
	return c.pending
}

func (c *repairCache) run(ctx context.Context) {
	for {
		select {
		case <-c.wanted:
			c.refresh(ctx)
		case <-ctx.Done():
			return
		}
	}
}

func (c *repairCache) refresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	began := time.Now()
	repair, err := c.fetch(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	reuse := repairReuse
	if err == nil {
		c.last, c.lastAt, c.lastOf = repair, time.Now(), c.nextOf
		reuse = min(max(reuse, repairReuseFactor*time.Since(began)), repairMaxReuse)
		if len(repair.Zones) > 0 { // a slow answer may only have waited for an election
			reuse = min(reuse, zonesMaxReuse)
		}
	}
	close(c.pending)
	c.pending, c.next = nil, time.Now().Add(reuse)
}
