package store

import (
	"math/bits"
	"time"

	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// Item is a CID's position in a queue of pending pins or unpins.
type Item struct {
	Cid   string
	Lane  uint8
	class record.Class
	due   int64
}

// Matches reports whether rec still waits at this position.
func (p Item) Matches(rec record.Record) bool {
	class, lane := rec.Queue()
	return class == p.class && lane == p.Lane && rec.Due == p.due
}

// Waited returns how long the item has been due at now.
func (p Item) Waited(now int64) time.Duration { return time.Duration(now - p.due) }

// laneSet is a bit set of the lanes of a class.
type laneSet [record.Lanes / 64]uint64

func (l *laneSet) add(lane uint8)    { l[lane/64] |= 1 << (lane % 64) }
func (l *laneSet) remove(lane uint8) { l[lane/64] &^= 1 << (lane % 64) }

func (l *laneSet) has(lane uint8) bool { return l[lane/64]>>(lane%64)&1 != 0 }

func (l *laneSet) addAll(others laneSet) {
	for i, some := range others {
		l[i] |= some
	}
}

// next returns the first lane in the set that is at least from, or record.Lanes.
func (l *laneSet) next(from int) int {
	for ; from < record.Lanes; from = (from/64 + 1) * 64 {
		if rest := l[from/64] >> (from % 64); rest != 0 {
			return from + bits.TrailingZeros64(rest)
		}
	}
	return record.Lanes
}

// Queue reads the items of one class, scheduling its lanes fairly.
type Queue struct {
	class  record.Class
	lanes  []lane
	active laneSet // lanes that may have items
	last   uint8   // lane of the last Peek
}

// NewQueue returns a Queue positioned at the start of a class.
func NewQueue(class record.Class) *Queue {
	q := &Queue{class: class, lanes: make([]lane, 1)}
	if class.HasLanes() {
		q.lanes = make([]lane, record.Lanes)
	}
	for i := range q.lanes {
		q.lanes[i] = lane{class: class, number: uint8(i), full: true}
		q.active.add(uint8(i))
	}
	return q
}

// Peek returns the first due item of the lane with the fewest pins in progress; ties are broken
// round-robin. load returns that number for a lane and whether the lane may start another pin. If
// load is nil, the order is plain round-robin. Peek needs the writer's lock.
func (q *Queue) Peek(s *Store, now int64, load func(lane uint8) (n int, allowed bool)) (Item, bool, error) {
	q.active.addAll(s.dirtyLanes[q.class])
	for left := q.active; ; {
		at := q.pickLane(left, load)
		if at < 0 {
			return Item{}, false, nil
		}
		l := &q.lanes[at]
		p, found, err := l.peek(s, now)
		if found || err != nil {
			q.last = uint8(at)
			return p, found, err
		}
		left.remove(uint8(at))
		if l.next == 0 {
			q.active.remove(uint8(at))
		}
	}
}

// pickLane returns the candidate lane whose turn it is, or -1.
func (q *Queue) pickLane(some laneSet, load func(lane uint8) (n int, allowed bool)) int {
	if len(q.lanes) == 1 {
		return int(some[0]&1) - 1
	}
	best, minLoad := -1, 0
	start := int(q.last) + 1
	for _, part := range [...]struct{ from, to int }{{start, record.Lanes}, {0, start}} {
		for i := some.next(part.from); i < part.to; i = some.next(i + 1) {
			n, allowed := 0, true
			if load != nil {
				n, allowed = load(uint8(i))
			}
			if allowed && n == 0 {
				return i
			}
			if allowed && (best < 0 || n < minLoad) {
				best, minLoad = i, n
			}
		}
	}
	return best
}

// Pop removes the item that Peek returned.
func (q *Queue) Pop() {
	l := &q.lanes[q.last]
	l.ahead = l.ahead[1:]
}

// Newest takes the most recently due item from the lane of the last Peek. Peek may later return the
// same item, which is then stale. Newest needs the writer's lock.
func (q *Queue) Newest(s *Store, now int64) (Item, bool, error) {
	return q.lanes[q.last].takeNewest(s, now)
}

// Wait returns the time until the next item becomes due, at most limit. It ignores items that are
// already due.
func (q *Queue) Wait(now int64, limit time.Duration) time.Duration {
	for i := q.active.next(0); i < record.Lanes; i = q.active.next(i + 1) {
		if l := &q.lanes[i]; len(l.ahead) == 0 && l.next > now {
			limit = min(limit, time.Duration(l.next-now))
		}
	}
	return limit
}
