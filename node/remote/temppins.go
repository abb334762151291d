package remote

import (
	"sync"
	"time"

	"github.com/ipfs/go-cid"
)

// tempPins tracks the temporary pins that protect added blocks until the add's own pin exists. They
// are needed because the node may run GC at any time.
type tempPins struct {
	linger time.Duration
	// pinMu is read-locked while a temporary pin is made and recorded, and write-locked while one is removed.
	pinMu sync.RWMutex

	mu      sync.Mutex
	next    uint64
	running map[uint64]time.Time // start times of running adds, fetches and pins
	adds    int                  // how many of those are adds
	pins    map[cid.Cid]tempPin
}

// tempPin is the state of one temporary pin.
type tempPin struct {
	created time.Time
	expires time.Time // expiry; zero while an operation that may need the pin is running
}

// begin registers an operation that may rely on temporary pins.
func (h *tempPins) begin() (done func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	id := h.next
	h.next++
	h.running[id] = time.Now()
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.running, id)
	}
}

func (h *tempPins) beginAdd() (done func()) {
	end := h.begin()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.adds++
	return sync.OnceFunc(func() {
		end()
		h.mu.Lock()
		defer h.mu.Unlock()
		h.adds--
	})
}

func (h *tempPins) adding() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.adds > 0
}

// track records a temporary pin. Recording it again with a later time resets its expiry.
func (h *tempPins) track(root cid.Cid, made time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if made.After(h.pins[root].created) {
		h.pins[root] = tempPin{created: made}
	}
}

// removeExpired removes the expired temporary pins one at a time. pinMu keeps a concurrent add of
// the same blocks from losing its pin. If current reports that the peer's pinset is out of date,
// the peer may not have seen the add's own pin, so the expiry starts over. So does that of a pin
// that cannot be removed; the last such error is returned.
func (h *tempPins) removeExpired(now time.Time, current func() bool, remove func(root cid.Cid) error) (failed error) {
	due := h.takeExpired(now)
	if len(due) > 0 && !current() {
		for _, root := range due {
			h.track(root, now)
		}
		return nil
	}
	for _, root := range due {
		h.pinMu.Lock()
		h.mu.Lock()
		_, again := h.pins[root]
		h.mu.Unlock()
		if !again {
			if err := remove(root); err != nil {
				failed = err
				h.track(root, time.Now())
			}
		}
		h.pinMu.Unlock()
	}
	return failed
}

// takeExpired forgets and returns the pins that are no longer needed: the operations running at
// their creation have ended, linger has passed since, and every operation that began before then
// has ended too.
func (h *tempPins) takeExpired(now time.Time) []cid.Cid {
	h.mu.Lock()
	defer h.mu.Unlock()
	oldest := now
	for _, since := range h.running {
		if since.Before(oldest) {
			oldest = since
		}
	}
	var due []cid.Cid
	for root, one := range h.pins {
		if one.expires.IsZero() && oldest.After(one.created) {
			one.expires = now.Add(h.linger)
			h.pins[root] = one
		}
		if !one.expires.IsZero() && !oldest.Before(one.expires) {
			due = append(due, root)
			delete(h.pins, root)
		}
	}
	return due
}
