package repair

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

const (
	// maxRetries is the number of retries, a round apart, before a shard moves. A holder may reach a sibling that
	// has returned later than the leader does.
	maxRetries = 3
	// retryInterval is the time after which they are repeated for a shard that could not move.
	retryInterval = time.Hour
)

// retries remembers the failing shards whose holders the leader has made try again.
type retries struct {
	mu    sync.Mutex
	asked map[api.Cid]retry
}

type retry struct {
	count    int
	at       time.Time       // of the last
	attempts map[peer.ID]int // of each holder until then
}

func (r *retries) add(s copies.Summary) {
	attempts := map[peer.ID]int{}
	for _, id := range s.Pin.Allocations {
		attempts[id] = s.Holder(id).AttemptCount
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.asked == nil {
		r.asked = map[api.Cid]retry{}
	}
	r.asked[s.Pin.Cid] = retry{r.asked[s.Pin.Cid].count + 1, time.Now(), attempts}
}

// outcome reports whether one of the failed holders has yet to finish the last retry, and whether no retry is left.
func (r *retries) outcome(s copies.Summary, failed []peer.ID) (pending, exhausted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.asked[s.Pin.Cid]
	pending = slices.ContainsFunc(failed, func(id peer.ID) bool { return s.Holder(id).AttemptCount == last.attempts[id] })
	return pending, last.count >= maxRetries
}

func (r *retries) forget(c api.Cid) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.asked, c)
}

func (r *retries) expire() {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.asked, func(_ api.Cid, last retry) bool { return time.Since(last.at) > retryInterval })
}
