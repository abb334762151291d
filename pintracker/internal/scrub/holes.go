package scrub

import (
	"maps"
	"sync"
	"time"
)

// maxHoleRepeats is how often a pin is rechecked from the same position. Several rechecks are
// normal, since the blocks below a missing one were not visited. The limit keeps a disk that
// corrupts every write from causing endless refetching.
const maxHoleRepeats = 8

// holeExpiry is how long the position of a pin's missing block is kept before it may be evicted.
// The pin may have been removed before it was repaired.
const holeExpiry = 24 * time.Hour

// holes records, per pin, where a check stopped at a missing block. The blocks after that position
// have not been verified.
type holes struct {
	mu sync.Mutex
	at map[string]hole
}

type hole struct {
	from     uint64    // blocks read before the missing one
	times    int       // number of checks that stopped here
	lastSeen time.Time // time of the last check
}

// add records that a check stopped after from blocks. It does nothing if the table is full.
func (h *holes) add(key string, from uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.addLocked(key, from)
}

// addAgain counts another loss at the pin's last recorded position. It is for the search for
// corrupt blocks, which does not know the position.
func (h *holes) addAgain(key string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.addLocked(key, h.at[key].from)
}

// addLocked implements add. h.mu must be held.
func (h *holes) addLocked(key string, from uint64) {
	last, known := h.at[key]
	if !known && h.full() {
		maps.DeleteFunc(h.at, func(_ string, old hole) bool { return time.Since(old.lastSeen) > holeExpiry })
		if h.full() {
			return
		}
	}
	if last.from != from || time.Since(last.lastSeen) > holeExpiry {
		last = hole{from: from}
	}
	last.times++
	last.lastSeen = time.Now()
	if h.at == nil {
		h.at = map[string]hole{}
	}
	h.at[key] = last
}

// full reports whether the table is at capacity. h.mu must be held.
func (h *holes) full() bool { return len(h.at) >= maxBackground }

func (h *holes) remove(key string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.at, key)
}

// resumeAt returns the position at which to resume checking a pin, and whether to resume at all. A
// pin that did not fit in the table is left to the next scrub, because its rechecks cannot be counted.
func (h *holes) resumeAt(key string) (from uint64, useful bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	last, known := h.at[key]
	switch {
	case !known:
		return 0, !h.full()
	case last.times < maxHoleRepeats:
		return last.from, true
	}
	return 0, false
}

// givenUp reports whether a pin was recently lost at the same position so often that refetching is
// pointless.
func (h *holes) givenUp(key string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	last := h.at[key]
	return last.times >= maxHoleRepeats && time.Since(last.lastSeen) <= holeExpiry
}
