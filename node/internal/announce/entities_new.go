package announce

import (
	"context"
	"errors"
	"log/slog"
	"math/bits"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// entityPage is how many entities are passed to the provider at a time.
	entityPage = 1024
	// A sharded pin that could not be read is walked again after 1, 2, 4, … ticks, and then every maxRetryTicks.
	retryTick, maxRetryTicks = 15 * time.Second, 1024
)

// Outlet is the open node through which Entities announces new pins. All fields are required.
type Outlet struct {
	Store     Store
	Recursive func(context.Context, cid.Cid) (bool, error) // whether a root is still pinned recursively
	HasRoom   func(context.Context) bool                   // see Overflow.HasRoom
	Provide   func(force bool, keys ...multihash.Multihash) error
	Logger    *slog.Logger
}

// Add queues the root of a new pin for Run, without blocking. If the queue is full or the process ends, the pin's
// entities wait for the next cycle.
func (e *Entities) Add(root cid.Cid) {
	if mayHaveEntities(root) {
		e.queue.add(root)
	}
}

// Run announces the entities of the queued pins, one pin at a time, until ctx ends.
func (e *Entities) Run(ctx context.Context, to Outlet) {
	ticker := time.NewTicker(retryTick)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			e.queue.tick()
		case root := <-e.queue.roots():
			err := e.announce(ctx, to, root)
			if errors.Is(err, errShardsUnread) { // the pin's status reports a lasting failure
				e.queue.retryLater(root)
				continue
			}
			if e.queue.done(root); err != nil && ctx.Err() == nil {
				to.Logger.Warn("cannot announce all files of a new pin; the next cycle tries again", "cid", root, "err", err)
			}
		}
	}
}

func (e *Entities) announce(ctx context.Context, to Outlet, root cid.Cid) error {
	recursive, failure := to.Recursive(ctx, root)
	if failure != nil {
		return failure
	}
	var page []multihash.Multihash
	for c, err := range e.below(ctx, to.Store, root, recursive) {
		if err != nil {
			failure = err
		} else if Allowed(c) {
			page = append(page, c.Hash())
		}
		if len(page) == entityPage {
			if err := to.send(ctx, page); err != nil {
				return err
			}
			page = nil
		}
	}
	return errors.Join(failure, to.send(ctx, page))
}

// send waits for room, or one large directory would overflow the provider's queue, which also has the roots of other pins.
func (o Outlet) send(ctx context.Context, page []multihash.Multihash) error {
	if len(page) == 0 {
		return nil
	}
	for !o.HasRoom(ctx) {
		if !backoff.Sleep(ctx, pageInterval) {
			return ctx.Err()
		}
	}
	return o.Provide(false, page...)
}

// entityQueue holds up to maxBacklog roots to walk, and as many to retry. The zero value is ready to use.
type entityQueue struct {
	once    sync.Once
	waiting chan cid.Cid

	mu     sync.Mutex
	failed map[cid.Cid]uint // ticks since the first failure
}

func (q *entityQueue) roots() chan cid.Cid {
	q.once.Do(func() { q.waiting = make(chan cid.Cid, maxBacklog) })
	return q.waiting
}

func (q *entityQueue) add(root cid.Cid) {
	select {
	case q.roots() <- root:
	default:
	}
}

func (q *entityQueue) retryLater(root cid.Cid) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.failed == nil {
		q.failed = map[cid.Cid]uint{}
	}
	if _, known := q.failed[root]; !known && len(q.failed) < maxBacklog {
		q.failed[root] = 0
	}
}

func (q *entityQueue) done(root cid.Cid) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.failed, root)
}

// tick queues the retries that are due.
func (q *entityQueue) tick() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for root := range q.failed {
		q.failed[root]++
		if ticks := q.failed[root]; ticks%maxRetryTicks == 0 || bits.OnesCount(ticks) == 1 {
			q.add(root)
		}
	}
}
