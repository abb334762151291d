package watch

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxUpdates is the most updates that wait for one subscriber. It gets the other pins with their next poll.
const maxUpdates = 4 * maxEager

// Options adapt a Subscription.
type Options struct {
	// Partial also delivers updates that lack some holders' answers. A frozen holder then does
	// not delay them. It suits a subscriber that acts on the copies that exist, not on those that are missing.
	Partial bool
	// Lazy means that the pins are not expected to finish soon, so adding one does not restart its backoff.
	Lazy bool
	// SkipShards means that the subscriber does not read what updates say about shards. Unless another one does, the
	// holders of shards are not asked, and only their health reports make a pin due.
	SkipShards bool
}

// Subscription delivers every poll of its pins, including those for other subscribers. It is safe for concurrent use.
type Subscription struct {
	w       *Watcher
	options Options
	ready   chan struct{}

	// Guarded by w.mu.
	entries  map[*entry]struct{} // nil after Close
	updates  []*Update
	position map[api.Cid]int // in updates; an update that it does not point to is obsolete
}

// Subscribe returns an empty Subscription. The caller must close it.
func (w *Watcher) Subscribe(options Options) *Subscription {
	w.loop.acquire(w.run)
	return &Subscription{w: w, options: options, ready: make(chan struct{}, 1), entries: map[*entry]struct{}{}}
}

// Add watches pins at the expense of a namespace. It ignores those that the subscription has. Add the pins of a
// bulk write together and in order.
func (s *Subscription) Add(namespace string, cids ...api.Cid) {
	as := kindOfWrite(len(cids))
	if s.options.Lazy {
		as = lazy
	}
	s.add(group{cmp.Or(namespace, api.DefaultNamespace), as}, cids, 0)
}

func kindOfWrite(pins int) kind {
	if pins >= bulkPins {
		return bulk
	}
	return single
}

// add is Add with a delay before the first poll of new pins.
func (s *Subscription) add(g group, cids []api.Cid, delay time.Duration) {
	w, now := s.w, time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range cids {
		e := w.entries[c]
		switch _, has := s.entries[e]; {
		case has || s.entries == nil:
			continue
		case e == nil:
			e = &entry{cid: c}
			w.entries[c] = e
			w.schedule.put(e, g, now.Add(delay))
		case g.kind == lazy:
		case g.kind == inherited, e.asked && g.kind == bulk, e.span.namespace != g.namespace, e.span.dormant(now):
			w.schedule.put(e, g, now)
		case g.kind == single:
			w.schedule.restart(e, now)
		}
		e.subscribers, s.entries[e] = append(e.subscribers, subscriber{s, w.polls}), struct{}{}
	}
	signal(w.added)
}

// Remove stops watching pins, and discards their waiting updates.
func (s *Subscription) Remove(cids ...api.Cid) {
	s.each(cids, func(e *entry) { s.leave(e, !s.options.Lazy) })
}

// Retry restarts the backoff of pins, for example because acting on their updates has failed.
func (s *Subscription) Retry(cids ...api.Cid) {
	s.each(cids, func(e *entry) { s.w.schedule.restart(e, time.Now()) })
}

// Refresh polls a namespace's pins once more, because what the subscriber makes of their statuses has changed.
// Unless that is pressing, it uses only the budget for idle pins.
// It also polls cids, even if they count against another namespace's budget.
func (s *Subscription) Refresh(namespace string, pressing bool, cids ...api.Cid) {
	h := hintChanged
	if pressing {
		h = hintRefresh
	}
	s.each(cids, func(e *entry) { e.span.hint = max(e.span.hint, h) })
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	s.w.schedule.hintSpans(h, func(sp *span) bool { return sp.namespace == namespace })
}

// Len returns the number of pins.
func (s *Subscription) Len() int {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	return len(s.entries)
}

// each calls do, with w.mu held, for those of cids that the subscription has.
func (s *Subscription) each(cids []api.Cid, do func(*entry)) {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	for _, c := range cids {
		e := s.w.entries[c]
		if _, has := s.entries[e]; has {
			do(e)
		}
	}
}

func (s *Subscription) leave(e *entry, finished bool) {
	delete(s.entries, e)
	delete(s.position, e.cid)
	e.subscribers = slices.DeleteFunc(e.subscribers, func(other subscriber) bool { return other.Subscription == s })
	if finished && e.asked {
		s.w.schedule.finished(e)
	}
	if len(e.subscribers) > 0 {
		return
	}
	s.w.schedule.remove(e)
	if delete(s.w.entries, e.cid); e.asked {
		s.w.asked--
	}
}

// Ready returns a channel that receives a value after each update, even if the one before was not taken.
func (s *Subscription) Ready() <-chan struct{} { return s.ready }

// Take returns the latest update of each pin that was polled since the last call. It does not block.
func (s *Subscription) Take() []Update {
	s.w.mu.Lock()
	updates, position := s.updates, s.position
	s.updates, s.position = nil, nil
	select {
	case <-s.ready:
	default:
	}
	s.w.mu.Unlock()
	current := make([]Update, 0, len(position))
	for i, u := range updates {
		if at, has := position[u.Pin.Cid]; has && at == i {
			current = append(current, *u)
		}
	}
	return current
}

// Next is like Take, but waits for at least one update. The error is that of ctx.
func (s *Subscription) Next(ctx context.Context) ([]Update, error) {
	for ctx.Err() == nil {
		if updates := s.Take(); len(updates) > 0 {
			return updates, nil
		}
		select {
		case <-s.ready:
		case <-ctx.Done():
		}
	}
	return nil, ctx.Err()
}

// Close removes all pins. Further calls do nothing.
func (s *Subscription) Close() {
	s.w.mu.Lock()
	open := s.entries != nil
	for e := range s.entries {
		s.leave(e, !s.options.Lazy)
	}
	s.entries = nil
	s.w.mu.Unlock()
	if open {
		s.w.loop.release()
	}
}

func (e *entry) skipsShards() bool {
	return !slices.ContainsFunc(e.subscribers, func(s subscriber) bool { return !s.options.SkipShards })
}

// deliver passes the result of a poll to the pin's subscribers. u must not change afterwards. w.mu must be held.
func (e *entry) deliver(u *Update, number uint64) {
	for _, s := range e.subscribers {
		switch at, has := s.position[e.cid]; {
		case number <= s.since || u.Partial && !s.options.Partial:
		case has:
			s.updates[at] = u
			signal(s.ready)
		case len(s.updates) < maxUpdates:
			if s.position == nil {
				s.position = map[api.Cid]int{}
			}
			s.position[e.cid], s.updates = len(s.updates), append(s.updates, u)
			signal(s.ready)
		}
	}
}
