package scrub

import (
	"slices"
	"sync"
	"time"
)

// request is a check of one pin that a caller waits for.
type request struct {
	key     string
	timeout time.Duration // of the first caller
	done    chan struct{} // closed when lost and err are set
	lost    bool          // the pin is incomplete
	err     error         // why the pin could not be checked
}

// checkQueue holds the pending checks of single pins.
type checkQueue struct {
	requestAdded, backgroundAdded chan struct{} // signalled when requests and background grow

	mu         sync.Mutex
	requests   []*request        // checks that a caller waits for
	background []string          // repeated, repaired and partly checked pins, oldest first
	positions  map[string]uint64 // blocks already read, for each pin in background
	current    *pendingCheck     // background check in progress, or nil
}

func newCheckQueue() checkQueue {
	return checkQueue{requestAdded: make(chan struct{}, 1), backgroundAdded: make(chan struct{}, 1), positions: map[string]uint64{}}
}

// addBackground queues a background check that starts after from blocks. It reports false if the
// queue is full.
func (a *checkQueue) addBackground(key string, from uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if other, waits := a.positions[key]; waits {
		a.positions[key] = min(other, from)
		return true
	}
	if len(a.background) >= maxBackground {
		return false
	}
	a.positions[key] = from
	a.background = append(a.background, key)
	wake(a.backgroundAdded)
	return true
}

// addRequest queues a check that a caller waits for, or returns the queued request for the same pin.
func (a *checkQueue) addRequest(key string, timeout time.Duration) *request {
	a.mu.Lock()
	defer a.mu.Unlock()
	if i := slices.IndexFunc(a.requests, func(q *request) bool { return q.key == key }); i >= 0 {
		return a.requests[i]
	}
	q := &request{key: key, timeout: timeout, done: make(chan struct{})}
	a.requests = append(a.requests, q)
	wake(a.requestAdded)
	return q
}

// nextRequest dequeues a request, or returns nil.
func (a *checkQueue) nextRequest() *request {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.requests) == 0 {
		return nil
	}
	q := a.requests[0]
	a.requests = a.requests[1:]
	return q
}

// nextBackground dequeues a background check and makes it the current one.
func (a *checkQueue) nextBackground() (key string, from uint64, is bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.background) == 0 {
		a.background = nil // release the backing array
		return "", 0, false
	}
	key, a.background = a.background[0], a.background[1:]
	from = a.positions[key]
	delete(a.positions, key)
	a.current = &pendingCheck{Key: []byte(key), From: from}
	return key, from, true
}

// advance adds to the blocks read by the current background check.
func (a *checkQueue) advance(blocks int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.current.From += uint64(blocks)
}

// endCurrent ends the current background check and returns its position.
func (a *checkQueue) endCurrent() (from uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	from, a.current = a.current.From, nil
	return from
}

// pending returns all background checks, including the current one.
func (a *checkQueue) pending() []pendingCheck {
	a.mu.Lock()
	defer a.mu.Unlock()
	var out []pendingCheck
	if a.current != nil {
		out = append(out, *a.current)
	}
	for _, key := range a.background {
		out = append(out, pendingCheck{Key: []byte(key), From: a.positions[key]})
	}
	return out
}
