package remote

import (
	"sync"
	"time"

	"github.com/ipfs/go-cid"
)

// holding knows which pins only bridge the time until what an add has written is pinned
// itself: the node may collect garbage at any moment, and cannot be held off.
type holding struct {
	linger time.Duration
	// pinning is held for reading while an add pins what it has written and notes that,
	// and for writing while such a pin is removed.
	pinning sync.RWMutex

	mu      sync.Mutex
	next    uint64
	working map[uint64]time.Time // adds and pins at work: since when
	adds    int                  // of these
	held    map[cid.Cid]held
}

// held is one such pin, by its root.
type held struct {
	made  time.Time
	until time.Time // zero: an add that may need it is at work
}

// begin notes a piece of work that may need what is held.
func (h *holding) begin() (done func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	id := h.next
	h.next++
	h.working[id] = time.Now()
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.working, id)
	}
}

// add is begin for an add.
func (h *holding) add() (done func()) {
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

// adding says whether an add is at work.
func (h *holding) adding() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.adds > 0
}

// hold notes a pin. One that was found from before and made again is as new.
func (h *holding) hold(root cid.Cid, made time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if made.After(h.held[root].made) {
		h.held[root] = held{made: made}
	}
}

// drop removes what is due, one at a time. An add may write the same again meanwhile: it
// pins that before or after, and never between, when it would lose its pin. A peer that is not
// current may not have heard of the add's own pin, and waits for it all over again.
func (h *holding) drop(now time.Time, current func() bool, remove func(root cid.Cid) error) {
	due := h.due(now)
	if len(due) > 0 && !current() {
		for _, root := range due {
			h.hold(root, now)
		}
		return
	}
	for _, root := range due {
		h.pinning.Lock()
		h.mu.Lock()
		_, again := h.held[root]
		h.mu.Unlock()
		if !again && remove(root) != nil {
			h.hold(root, time.Now())
		}
		h.pinning.Unlock()
	}
}

// due takes the pins that nobody needs any longer: the adds of their time have ended,
// linger has passed since, and so has every pin that began before that.
func (h *holding) due(now time.Time) []cid.Cid {
	h.mu.Lock()
	defer h.mu.Unlock()
	oldest := now
	for _, since := range h.working {
		if since.Before(oldest) {
			oldest = since
		}
	}
	var due []cid.Cid
	for root, one := range h.held {
		if one.until.IsZero() && oldest.After(one.made) {
			one.until = now.Add(h.linger)
			h.held[root] = one
		}
		if !one.until.IsZero() && !oldest.Before(one.until) {
			due = append(due, root)
			delete(h.held, root)
		}
	}
	return due
}
