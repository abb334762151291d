package pintracker

import (
	"slices"

	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// namespaceUsage counts the fetches of a namespace. Taking turns is not enough to be fair, because a source
// that sends one block every few seconds keeps its slot and its worker for as long as it likes.
type namespaceUsage struct{ all, parked, working int }

// countNamespace is the part of count that concerns namespaces. w.mu must be held.
func (w *workerPool) countNamespace(f *fetch, n int) {
	u := w.namespaces[f.namespace]
	if u.all += n; f.parked {
		u.parked += n
	} else if f.inStage(stageWorking) {
		if u.working += n; f.spare {
			w.spares += n
		}
	}
	if w.namespaces[f.namespace] = u; u.all == 0 {
		delete(w.namespaces, f.namespace)
	}
}

// dequeueForSpare removes and returns a waiting fetch whose namespace has fewer workers than there are
// spare ones left, while others hold the regular ones. It returns nil if there is none. w.mu must be held.
func (w *workerPool) dequeueForSpare(taken int) *fetch {
	if len(w.namespaces) < 2 {
		return nil
	}
	few := min(taken, w.extraSlots()-w.spares)
	for _, c := range classesByPriority {
		if i := slices.IndexFunc(w.queues[c], func(f *fetch) bool { return w.namespaces[f.namespace].working < few }); i >= 0 {
			f := w.queues[c][i]
			f.spare, w.queues[c] = true, slices.Delete(w.queues[c], i, i+1)
			return f
		}
	}
	return nil
}

// parksTooMany reports whether a namespace has more than an equal share of the fetches that may be parked.
// w.mu must be held.
func (w *workerPool) parksTooMany(namespace string) bool {
	return w.namespaces[namespace].parked*len(w.namespaces) > parkedPerWorker*w.limit
}

// loadOf returns the function by which the queue of a class picks a lane, or nil if none may start a fetch.
// allowed is the result of startable. A lane of repairs or retries that has no fetch may use the extra slots
// of fresh pins, if the regular ones may be those of another namespace.
func (w *workerPool) loadOf(c record.Class, allowed [record.ClassCount]bool) func(lane uint8) (int, bool) {
	switch {
	case !allowed[c] && (!allowed[record.Fresh] || c != record.Backlog && c != record.Retry):
		return nil
	case c == record.Fresh:
		return w.laneLoad
	}
	return func(lane uint8) (int, bool) {
		w.mu.Lock()
		defer w.mu.Unlock()
		s := w.usage(c, lane)
		n := s.withoutWorker() + s.active[stageWorking]
		return n, allowed[c] || n == 0 && (lane != 0 || w.namespaces[""].all < len(w.running))
	}
}
