package readahead

import (
	"slices"
	"time"
)

const (
	// farAfter is the wait for a block from which a source counts as far. A read from there begins to read ahead as
	// soon as it takes children in a row, and continues across their parents.
	farAfter = 20 * time.Millisecond
	// readerBatch is how many chunks boxo's file reader requests at once, also for a short range.
	readerBatch = 10
	// firstBytes and firstBlocks are the least window at a distance. It fits a new stream's first round trip.
	firstBytes  = 240 << 10
	firstBlocks = 64
	// maxFollowing limits how many further parents a window covers.
	maxFollowing = 16
)

// window returns how many blocks may be requested beyond the position in a parent.
func (r *reader) window(of *parent) int {
	mean, blocks := float64(max(1, of.takenBytes/of.taken)), 0.0
	if r.taken >= startAfter || r.far && (of.streak > readerBatch || r.parents.finished() > 1) {
		r.decay()
		blocks = min(r.recentBlocks, r.recentBytes/mean)
	}
	if r.far && of.streak > 1 {
		blocks = max(blocks, min(firstBlocks, firstBytes/mean))
	}
	return min(int(blocks), windowBlocks, windowBytes/of.largest)
}

// extend requests the children of a block, which may be nil, up to one window beyond the position.
func (r *reader) extend(of *parent) {
	if of == nil {
		return
	}
	if of.takenBytes == 0 {
		if r.far && of.wanted == 1 && r.local != nil && r.local.whole.Load() {
			window := min(firstBlocks, firstBytes/of.declared)
			r.cover(of, window, window/requestsPerWindow, of.declared)
		}
		return
	}
	window, estimate := r.window(of), of.largest
	step := window / requestsPerWindow
	for range maxFollowing {
		if of == nil || !r.cover(of, window, step, max(estimate, of.largest)) || !r.far {
			return
		}
		if window -= len(of.links) - of.wanted; window <= 0 {
			return
		}
		of = r.following(of)
	}
}

// cover requests the children in a window, step at a time. It reports whether it has reached the last.
func (r *reader) cover(of *parent, window, step, estimate int) bool {
	if of.failed {
		return false
	}
	for of.requested = max(of.requested, of.wanted); of.requested < len(of.links); {
		end := min(of.requested+max(1, step), len(of.links))
		if end > of.wanted+window || !r.request(of.links[of.requested:end], of, estimate) {
			return false
		}
		of.requested = end
	}
	return true
}

// following returns the next sibling of a parent that has children too, or nil if none has arrived.
func (r *reader) following(of *parent) *parent {
	above := r.parents.find(of.above)
	if above == nil {
		return nil
	}
	siblings := above.links[slices.Index(above.links, of.id)+1:]
	for _, id := range siblings[:min(len(siblings), maxFollowing)] {
		if s := r.ahead[id]; s != nil && s.block != nil && r.parents.find(id) == nil {
			r.parents.add(parentOf(s.block, above.id))
		}
		if next := r.parents.find(id); next != nil {
			return next
		}
	}
	return nil
}
