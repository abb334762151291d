package upload

import (
	"context"
	"sync"
	"time"
)

// entry is a resumable upload. One request at a time holds its lock.
type entry struct {
	id string
	// record is changed only under both the lock and store.mu, so either suffices to read it.
	record record
	// saved is when record was written or loaded, on the monotonic clock. It ends an upload that a wrong clock has dated.
	saved time.Time

	held      chan struct{} // has an element while the entry is locked
	mu        sync.Mutex
	interrupt func() // makes the request that holds the lock stop reading its body; may be nil
}

func newEntry(id string, r record) *entry {
	return &entry{id: id, record: r, saved: time.Now(), held: make(chan struct{}, 1)}
}

// interruptInterval is how often a request that waits for an upload's lock interrupts the request
// that holds it, which may be a different one each time.
const interruptInterval = 100 * time.Millisecond

// lock waits for the upload's lock. It interrupts a request that holds the lock and is receiving
// data, because a client that lost its connection retries long before this peer notices the loss.
func (e *entry) lock(ctx context.Context) error {
	for !e.tryLock() {
		e.mu.Lock()
		if e.interrupt != nil {
			e.interrupt()
		}
		e.mu.Unlock()
		select {
		case e.held <- struct{}{}:
			return nil
		case <-time.After(interruptInterval):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (e *entry) tryLock() bool {
	select {
	case e.held <- struct{}{}:
		return true
	default:
		return false
	}
}

func (e *entry) unlock() { <-e.held }

// setInterrupt sets the function with which others interrupt the request that holds the lock. The
// previous one is not called after setInterrupt returns.
func (e *entry) setInterrupt(interrupt func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.interrupt = interrupt
}
