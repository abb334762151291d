package scrub

import (
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// request is a check of one pin that a caller waits for.
type request struct {
	key     string
	timeout time.Duration // how long the first caller waits
	done    chan struct{} // closed when lost and err are set
	lost    bool          // the pin is incomplete
	err     error         // why the pin could not be checked
}

// checkQueue holds the pending checks of single pins.
type checkQueue struct {
	requestAdded, backgroundAdded chan struct{} // signalled when requests and background grow

	mu         sync.Mutex
	requests   []*request        // checks that a caller waits for
	background []string          // keys of pins that were requested again, repaired or partly checked; oldest first
	positions  map[string]uint64 // blocks already read, for each pin in background
	current    *pendingCheck     // background check in progress, or nil
	serving    string            // key of the request in progress, or ""
	awaited    map[string]bool   // the pins with a check whose verdict a user may be waiting for
}

func newCheckQueue() checkQueue {
	return checkQueue{requestAdded: make(chan struct{}, 1), backgroundAdded: make(chan struct{}, 1), positions: map[string]uint64{},
		awaited: map[string]bool{}}
}

// addBackground queues a background check that starts after from blocks. It reports false if the
// queue is full.
func (q *checkQueue) addBackground(key string, from uint64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if other, waits := q.positions[key]; waits {
		q.positions[key] = min(other, from)
		return true
	}
	if len(q.background) >= maxBackground {
		return false
	}
	q.positions[key] = from
	q.background = append(q.background, key)
	wake(q.backgroundAdded)
	return true
}

// addRequest queues a check that a caller waits for, or returns the queued request for the same pin.
func (q *checkQueue) addRequest(key string, timeout time.Duration) *request {
	q.mu.Lock()
	defer q.mu.Unlock()
	if i := slices.IndexFunc(q.requests, func(req *request) bool { return req.key == key }); i >= 0 {
		return q.requests[i]
	}
	req := &request{key: key, timeout: timeout, done: make(chan struct{})}
	q.requests, q.awaited[key] = append(q.requests, req), true
	wake(q.requestAdded)
	return req
}

func (q *checkQueue) nextRequest() *request {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.requests) == 0 {
		return nil
	}
	req := q.requests[0]
	q.requests, q.serving = q.requests[1:], req.key
	return req
}

func (q *checkQueue) endRequest() {
	q.mu.Lock()
	defer q.mu.Unlock()
	key := q.serving
	q.serving = ""
	q.forgetIfChecked(key)
}

// markAwaited makes the pending checks of a pin show in its status.
func (q *checkQueue) markAwaited(key string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.awaited[key] = true
	q.forgetIfChecked(key)
}

// forgetIfChecked removes a pin from awaited unless it has a further check. q.mu must be held.
func (q *checkQueue) forgetIfChecked(key string) {
	_, queued := q.positions[key]
	if !queued && q.serving != key && (q.current == nil || string(q.current.Key) != key) &&
		!slices.ContainsFunc(q.requests, func(req *request) bool { return req.key == key }) {
		delete(q.awaited, key)
	}
}

// Annotate sets Checking for the pinned CIDs whose check by Verify, or after a repair, has not ended.
func (s *Scrubber) Annotate(infos []api.PinInfo) {
	s.queue.mu.Lock()
	defer s.queue.mu.Unlock()
	for i := range infos {
		infos[i].Checking = infos[i].Status == api.StatusPinned && s.queue.awaited[infos[i].Cid.KeyString()]
	}
}

// nextBackground dequeues a background check and makes it the current one.
func (q *checkQueue) nextBackground() (key string, from uint64, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.background) == 0 {
		q.background = nil // release the backing array
		return "", 0, false
	}
	key, q.background = q.background[0], q.background[1:]
	from = q.positions[key]
	delete(q.positions, key)
	q.current = &pendingCheck{Key: []byte(key), From: from}
	return key, from, true
}

func (q *checkQueue) advance(blocks int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.current.From += uint64(blocks)
}

// endCurrent ends the current background check and returns how many of the pin's blocks were read.
func (q *checkQueue) endCurrent() (from uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	ended := q.current
	q.current = nil
	q.forgetIfChecked(string(ended.Key))
	return ended.From
}

// pending returns all background checks, including the current one.
func (q *checkQueue) pending() []pendingCheck {
	q.mu.Lock()
	defer q.mu.Unlock()
	var out []pendingCheck
	if q.current != nil {
		out = append(out, *q.current)
	}
	for _, key := range q.background {
		out = append(out, pendingCheck{Key: []byte(key), From: q.positions[key]})
	}
	return out
}
