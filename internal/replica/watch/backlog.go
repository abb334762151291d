package watch

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// backlogItems is the most items that a Backlog holds. A namespace may add more while it has fewer than are
// free, so one takes at most half, and there is room for the next.
const backlogItems = 1 << 18

// Item is a row of a stored table that waits for a pin.
type Item interface {
	comparable
	Pin() (namespace string, c api.Cid)
}

// Backlog watches the pins of a stored table of any size in bounded memory. The items of a namespace that do
// not fit take turns with its idle ones. It is not safe for concurrent use.
type Backlog[T Item] struct {
	*Subscription
	scan  func(namespace string, after T) iter.Seq2[T, error]
	limit int

	items     map[api.Cid][]T
	streaming bool // the items being offered continue a stream
	total     int
	counts    map[string]int      // items by namespace
	overflow  map[string]*pass[T] // the namespaces that may have other items in the table
}

// pass is the progress of a scan of one namespace's items.
type pass[T Item] struct {
	after   T
	repeat  bool // an item was left out during this pass
	idle    bool // the room for the next items is not due to finished ones
	refresh bool // the next items are polled once without delay
}

// NewBacklog returns a Backlog that fills s. scan lists a namespace's items after one, or all after the zero value.
func NewBacklog[T Item](s *Subscription, scan func(namespace string, after T) iter.Seq2[T, error]) *Backlog[T] {
	return &Backlog[T]{Subscription: s, scan: scan, limit: backlogItems, items: map[api.Cid][]T{}, counts: map[string]int{},
		overflow: map[string]*pass[T]{}}
}

// room returns how many more items a namespace may have.
func (b *Backlog[T]) room(namespace string) int { return (b.limit - b.total - b.counts[namespace]) / 2 }

// Offer watches the items of one write, or leaves them for later. A small write may exceed its namespace's share by
// a third, so that it does not wait for a bulk write.
func (b *Backlog[T]) Offer(namespace string, items []T) {
	fit := min(len(items), max(0, b.room(namespace)))
	if len(items) < bulkPins && b.counts[namespace]/2+len(items) <= b.limit-b.total {
		fit = len(items)
	}
	if b.insert(namespace, items[:fit], kindOfWrite(len(items))); fit < len(items) {
		b.passFor(namespace)
	}
}

func (b *Backlog[T]) insert(namespace string, items []T, as kind) {
	var added, again []api.Cid
	for _, item := range items {
		_, c := item.Pin()
		others := b.items[c]
		if slices.Contains(others, item) {
			continue
		}
		b.items[c] = append(others, item)
		if b.count(item, 1); len(others) == 0 {
			added = append(added, c)
		} else if as != lazy {
			again = append(again, c)
		}
	}
	var delay time.Duration
	if b.streaming {
		delay = streamDelay
	}
	b.add(group{namespace, as}, added, delay)
	b.Retry(again...)
}

func (b *Backlog[T]) count(item T, n int) {
	namespace, _ := item.Pin()
	b.total += n
	if b.counts[namespace] += n; b.counts[namespace] == 0 {
		delete(b.counts, namespace)
	}
}

// Rescan watches all of a namespace's items, for an owner that does not know which are new.
func (b *Backlog[T]) Rescan(namespace string) {
	p := b.passFor(namespace)
	p.idle, p.refresh = true, true
}

// Refresh polls the pins of a namespace's items once more, including those that it shares with other namespaces.
// Finding these reads all items, so a large backlog leaves them to the sweep unless it is pressing.
func (b *Backlog[T]) Refresh(namespace string, pressing bool) {
	var cids []api.Cid
	if pressing || b.total <= maxEager {
		for c, items := range b.items {
			if slices.ContainsFunc(items, func(item T) bool { of, _ := item.Pin(); return of == namespace }) {
				cids = append(cids, c)
			}
		}
	}
	b.Subscription.Refresh(namespace, pressing, cids...)
}

// passFor makes sure that an entire pass over a namespace's items follows, and returns the current one.
func (b *Backlog[T]) passFor(namespace string) *pass[T] {
	if p := b.overflow[namespace]; p != nil {
		p.repeat = true
	} else {
		b.overflow[namespace] = &pass[T]{}
	}
	return b.overflow[namespace]
}

// refillAll reads items that were left out, as far as there is room.
func (b *Backlog[T]) refillAll() error {
	for _, namespace := range slices.Sorted(maps.Keys(b.overflow)) {
		if room := b.room(namespace); room > 0 {
			if err := b.refill(namespace, room); err != nil {
				return err
			}
		}
	}
	return nil
}

func (b *Backlog[T]) refill(namespace string, room int) error {
	var found []T
	p := b.overflow[namespace]
	defer func() {
		if n := min(len(found), maxEager); p.refresh { // if many of these have finished, the polls go on to the others
			b.insert(namespace, found[:n], inherited)
			found = found[n:]
		}
		if p.idle {
			b.insert(namespace, found, lazy)
		} else {
			b.insert(namespace, found, bulk)
		}
		p.idle, p.refresh = false, false
	}()
	for item, err := range b.scan(namespace, p.after) {
		if err != nil || len(found) == room {
			return err
		}
		if _, c := item.Pin(); !slices.Contains(b.items[c], item) {
			found = append(found, item)
		}
		p.after = item
	}
	if delete(b.overflow, namespace); p.repeat {
		b.passFor(namespace).idle = p.idle
	}
	return nil
}

// Items returns the items that wait for a pin. The caller must not modify the result.
func (b *Backlog[T]) Items(c api.Cid) []T { return b.items[c] }

// Keep replaces the items of an update's pin by those that still wait, and takes ownership of the slice.
func (b *Backlog[T]) Keep(u Update, waiting []T) {
	c, finished := u.Pin.Cid, len(waiting) == 0
	waiting = slices.DeleteFunc(waiting, func(item T) bool {
		namespace, _ := item.Pin()
		p := b.overflow[namespace]
		yields := u.dormant && p != nil && b.room(namespace) < spanPins
		if yields {
			p.repeat, p.idle = true, true
		}
		return yields
	})
	for _, item := range b.items[c] {
		b.count(item, -1)
	}
	for _, item := range waiting {
		b.count(item, 1)
	}
	if b.items[c] = waiting; len(waiting) == 0 {
		delete(b.items, c)
		b.each([]api.Cid{c}, func(e *entry) { b.leave(e, finished) })
	}
	if b.total == 0 {
		b.items = map[api.Cid][]T{} // a map does not shrink
	}
}
