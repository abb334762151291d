package deciding

import (
	"context"
	"sync"

	"github.com/ipfs/go-cid"
)

// cidLocks is a mutex per CID. Concurrent decisions about one pin would only conflict in the log.
type cidLocks struct {
	mu   sync.Mutex
	pins map[cid.Cid]*cidLock
}

type cidLock struct {
	users int           // holder plus waiters
	free  chan struct{} // holds a token while unlocked
}

// lock locks c and returns the function that unlocks it. It fails only if ctx ends.
func (t *cidLocks) lock(ctx context.Context, c cid.Cid) (done func(), err error) {
	t.mu.Lock()
	entry := t.pins[c]
	if entry == nil {
		if t.pins == nil {
			t.pins = map[cid.Cid]*cidLock{}
		}
		entry = &cidLock{free: make(chan struct{}, 1)}
		entry.free <- struct{}{}
		t.pins[c] = entry
	}
	entry.users++
	t.mu.Unlock()
	leave := func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if entry.users--; entry.users == 0 {
			delete(t.pins, c)
		}
	}
	select {
	case <-entry.free:
		return func() { entry.free <- struct{}{}; leave() }, nil
	case <-ctx.Done():
		leave()
		return nil, context.Cause(ctx)
	}
}
