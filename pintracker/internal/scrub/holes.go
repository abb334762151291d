package scrub

import (
	"maps"
	"sync"
	"time"
)

// sameHole is how often a pin is looked at again from one place on. It is more than what a
// look can leave behind there: blocks below missing ones. A disk that spoils all that is
// written to it would have the pin fetched for ever.
const sameHole = 8

// oldHole is when one may be forgotten for others: its pin may be gone before it was mended.
const oldHole = 24 * time.Hour

// holes are where looks at pins have ended, because a block was missing: nobody has read what is
// behind that.
type holes struct {
	mu sync.Mutex
	at map[string]hole
}

type hole struct {
	from  uint64    // blocks that were read before it
	times int       // that a look ended there
	met   time.Time // the last time
}

// found notes that a look has ended behind so many blocks, unless that is so of very many pins.
func (h *holes) found(key string, from uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.note(key, from)
}

// again is found for a search, which does not know the place: it counts as the last one.
func (h *holes) again(key string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.note(key, h.at[key].from)
}

// note is found under mu.
func (h *holes) note(key string, from uint64) {
	last, known := h.at[key]
	if !known && h.full() {
		maps.DeleteFunc(h.at, func(_ string, old hole) bool { return time.Since(old.met) > oldHole })
		if h.full() {
			return
		}
	}
	if last.from != from || time.Since(last.met) > oldHole {
		last = hole{from: from}
	}
	last.times++
	last.met = time.Now()
	if h.at == nil {
		h.at = map[string]hole{}
	}
	h.at[key] = last
}

// full says whether no further pin finds room. Under mu.
func (h *holes) full() bool { return len(h.at) >= maxRepeated }

// none forgets a pin that was read to its end.
func (h *holes) none(key string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.at, key)
}

// behind tells where to go on with a pin, and whether that is of use. Of one that found no room
// nobody would know how often it was looked at: the next scrub reads on.
func (h *holes) behind(key string) (from uint64, useful bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	last, known := h.at[key]
	switch {
	case !known:
		return 0, !h.full()
	case last.times < sameHole:
		return last.from, true
	}
	return 0, false
}

// givenUp says whether a pin was lost at one place so often lately that it is of no use to fetch it.
func (h *holes) givenUp(key string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	last := h.at[key]
	return last.times >= sameHole && time.Since(last.met) <= oldHole
}
