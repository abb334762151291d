package providers

import (
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/share"
)

const (
	// maxLookups is how many lookups one namespace can run at once. All together run up to half as many again.
	maxLookups = 32
	// retryEvery is how often a retry goes before the first attempts of its namespace, which may never run out.
	retryEvery = 8
)

// queue admits lookups to the slots of a pool.
type queue struct {
	slots *share.Pool

	mu    sync.Mutex
	lines []*line // the namespaces that are waiting; the one served last is at the end
}

// line has the waiting lookups of a namespace, oldest first.
type line struct {
	namespace      string
	first, retries []*ticket
	turns          uint
}

// request describes a lookup to the queue.
type request struct {
	namespace string
	retry     bool      // the last lookup of the root reached no provider
	urgent    bool      // the pin has high priority, or has blocks already
	pinnedAt  time.Time // the pin's timestamp
}

// ticket is the place of one lookup in the queue, and then its slot.
type ticket struct {
	request
	admitted chan struct{}
	slot     *share.Lease
}

func newQueue() *queue { return &queue{slots: share.NewSlots("provider lookups", maxLookups)} }

// enter adds a lookup. The caller must call leave, whether or not it was admitted.
func (q *queue) enter(r request) *ticket {
	t := &ticket{request: r, admitted: make(chan struct{}), slot: q.slots.Lease(r.namespace)}
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.IndexFunc(q.lines, func(l *line) bool { return l.namespace == r.namespace })
	if i < 0 {
		i, q.lines = len(q.lines), append(q.lines, &line{namespace: r.namespace})
	}
	if l := q.lines[i]; r.retry {
		l.retries = append(l.retries, t)
	} else {
		l.first = append(l.first, t)
	}
	q.admit()
	return t
}

// leave frees the place or the slot of a ticket.
func (q *queue) leave(t *ticket) {
	q.mu.Lock()
	defer q.mu.Unlock()
	t.slot.Close()
	if !t.isAdmitted() {
		is := func(other *ticket) bool { return other == t }
		for _, l := range q.lines {
			l.first, l.retries = slices.DeleteFunc(l.first, is), slices.DeleteFunc(l.retries, is)
		}
		q.lines = slices.DeleteFunc(q.lines, (*line).empty)
	}
	q.admit()
}

// admit gives slots to the namespaces in turn, until the pool refuses all of them. q.mu must be held.
func (q *queue) admit() {
	for i := 0; i < len(q.lines); {
		l := q.lines[i]
		if !l.admitNext() {
			i++
			continue
		}
		if q.lines = slices.Delete(q.lines, i, i+1); !l.empty() {
			q.lines = append(q.lines, l)
		}
	}
}

func (l *line) empty() bool { return len(l.first)+len(l.retries) == 0 }

// admitNext gives a slot to the next lookup, if the namespace can have one.
func (l *line) admitNext() bool {
	from := &l.first
	if len(l.first) == 0 || len(l.retries) > 0 && l.turns%retryEvery == retryEvery-1 {
		from = &l.retries
	}
	i := 0
	if l.turns%2 == 0 {
		i = preferred(*from)
	}
	t := (*from)[i]
	if t.slot.Grow(1) != nil {
		return false
	}
	*from, l.turns = slices.Delete(*from, i, i+1), l.turns+1
	close(t.admitted)
	return true
}

// preferred returns the index of the first urgent ticket, or else that of the newest pin. It gets every other turn,
// so that it does not wait for a backlog of dead content in its own namespace.
func preferred(tickets []*ticket) (best int) {
	for i, t := range tickets {
		if t.urgent {
			return i
		}
		if t.pinnedAt.After(tickets[best].pinnedAt) {
			best = i
		}
	}
	return best
}

func (t *ticket) isAdmitted() bool {
	select {
	case <-t.admitted:
		return true
	default:
		return false
	}
}
