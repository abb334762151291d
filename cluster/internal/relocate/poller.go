package relocate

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
const BatchSize = 256

// maxPollDelay caps the wait argument of Poller.Status.
const maxPollDelay = 10 * time.Second

// Poller batches the status queries of concurrent moves.
type Poller struct {
	statuses Statuses

	mu   sync.Mutex
	next *statusBatch // the batch that is still open
}

// NewPoller returns a Poller, which batches the status queries of concurrent moves of one kind.
func (r *Relocator) NewPoller() *Poller { return &Poller{statuses: r.Statuses} }

type statusBatch struct {
	pins  []api.Pin
	infos []api.GlobalPinInfo
	done  chan struct{} // closed when infos is set
}

// Status sleeps for wait and returns the status of a pin on each peer. Concurrent callers must
// share one context. Errors: that of ctx; unavailable, if no peer can be queried.
func (p *Poller) Status(ctx context.Context, pin api.Pin, wait time.Duration) (api.GlobalPinInfo, error) {
	if !backoff.Sleep(ctx, min(wait, maxPollDelay)) {
		return api.GlobalPinInfo{}, ctx.Err()
	}
	p.mu.Lock()
	current := p.next
	first := current == nil
	if first {
		current = &statusBatch{done: make(chan struct{})}
		p.next = current
	}
	index := len(current.pins)
	current.pins = append(current.pins, pin)
	p.mu.Unlock()
	if first {
		backoff.Sleep(ctx, batchDelay) // let other callers join
		p.mu.Lock()
		p.next = nil
		p.mu.Unlock()
		for batch := range slices.Chunk(current.pins, BatchSize) {
			current.infos = append(current.infos, p.statuses.StatusOf(ctx, batch, api.StatusQuery{})...)
		}
		close(current.done)
	}
	select {
	case <-current.done:
		if index >= len(current.infos) { // this peer is shutting down and has no member list
			return api.GlobalPinInfo{}, api.Errorf(api.CodeUnavailable, "cannot get the status of %s: this peer is shutting down", pin.Cid)
		}
		return current.infos[index], ctx.Err()
	case <-ctx.Done():
		return api.GlobalPinInfo{}, ctx.Err()
	}
}
