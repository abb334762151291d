package leading

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// batchDelay is how long the first caller waits for others to join its batch.
const batchDelay = 250 * time.Millisecond

// BatchSize is the maximum number of pins in one status query.
const lookBatch = 256

// maxPollDelay caps the wait argument of Poller.Status.
const maxPollDelay = 10 * time.Second

// Poller batches the status queries of concurrent moves.
type looks struct {
	query func(context.Context, []api.Pin, api.StatusQuery) []api.GlobalPinInfo

	mu   sync.Mutex
	next *statusBatch // the batch that is still open
}

type statusBatch struct {
	pins  []api.Pin
	infos []api.GlobalPinInfo
	done  chan struct{} // closed when infos is set
}

// Status sleeps for wait and returns the status of a pin on each peer. Concurrent callers must
// share one context. Errors: that of ctx; unavailable, if no peer can be queried.
func (l *looks) Status(ctx context.Context, pin api.Pin, wait time.Duration) (api.GlobalPinInfo, error) {
	if !backoff.Sleep(ctx, min(wait, maxPollDelay)) {
		return api.GlobalPinInfo{}, ctx.Err()
	}
	l.mu.Lock()
	mine := l.next
	first := mine == nil
	if first {
		mine = &statusBatch{done: make(chan struct{})}
		l.next = mine
	}
	index := len(mine.pins)
	mine.pins = append(mine.pins, pin)
	l.mu.Unlock()
	if first {
		backoff.Sleep(ctx, batchDelay) // let other callers join
		l.mu.Lock()
		l.next = nil
		l.mu.Unlock()
		for batch := range slices.Chunk(mine.pins, lookBatch) {
			mine.infos = append(mine.infos, l.query(ctx, batch, api.StatusQuery{})...)
		}
		close(mine.done)
	}
	select {
	case <-mine.done:
		if index >= len(mine.infos) { // this peer is shutting down and has no member list
			return api.GlobalPinInfo{}, api.Errorf(api.CodeUnavailable, "cannot query any peer for the status of %s", pin.Cid)
		}
		return mine.infos[index], ctx.Err()
	case <-ctx.Done():
		return api.GlobalPinInfo{}, ctx.Err()
	}
}
