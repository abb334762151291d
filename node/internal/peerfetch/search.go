package peerfetch

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	searchTimeout = 10 * time.Second
	batchCids     = 512 // the most CIDs that searches combine in one request
	// After a request that found nothing, searches collect for delayPerMember times the number of members, so
	// that a larger cluster does not send more requests. The limit leaves time to answer before a fetch is cancelled.
	delayPerMember = 125 * time.Millisecond
	maxBatchDelay  = 5 * time.Second
	// maxBurst is the most members that a search asks at once. The requests to more are spread over the delay,
	// because each may need a new connection, and many peers begin to search at the same time.
	maxBurst = 8
	// maxFailures is how many requests to a member fail in a row before bitswap should try to reach it.
	maxFailures = 2
)

// Finding is the result of a search.
type Finding struct {
	Block blocks.Block // one of the wanted blocks, or nil
	From  peer.ID      // the member that sent it
	// Denied means that every member has answered that it has none of the blocks, or is known to be down.
	Denied bool
}

// search is one call of Search.
type search struct {
	done    <-chan struct{} // closed when it needs no more answers
	wanted  []cid.Cid
	began   time.Time
	delay   time.Duration // see delayPerMember
	spread  time.Duration // see maxBurst
	answers chan Finding  // has room for one from each member
}

func (s *search) ended() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// searchQueue holds the searches that have yet to ask one member. It is guarded by Members.mu.
type searchQueue struct {
	waiting  []*search
	running  bool          // runSearches is working on it
	sooner   chan struct{} // capacity 1; wakes it for a search with a shorter delay
	phase    float64       // where in a search's spread the member is asked, from 0 to 1
	lastMiss time.Time     // when a request last ended without a block
	failures int           // the latest requests that failed, or hung until their searches had ended
}

// Search asks all members, including slow and failing ones, until one sends a wanted block.
//
// Concurrent searches share requests, and a member gets one request at a time. An overloaded member therefore
// gets fewer, and does not affect the requests to the others. maxDelay limits the wait for further searches.
func (m *Members) Search(ctx context.Context, all []peer.ID, wanted []cid.Cid, maxDelay time.Duration) Finding {
	delay := min(time.Duration(len(all))*delayPerMember, maxBatchDelay, maxDelay)
	ctx, cancel := context.WithTimeout(ctx, delay+searchTimeout)
	defer cancel()
	s := &search{done: ctx.Done(), wanted: wanted, answers: make(chan Finding, len(all)), began: time.Now(), delay: delay}
	if len(all) > maxBurst {
		s.spread = delay
	}
	for _, id := range all {
		m.enqueue(ctx, &m.linkTo(id).searches, func(ctx context.Context, batch []*search) bool { return m.answer(ctx, id, batch) }, s)
	}
	denied := true
	for range all {
		select {
		case answer := <-s.answers:
			if answer.Block != nil {
				return answer
			}
			denied = denied && answer.Denied
		case <-ctx.Done():
			return Finding{}
		}
	}
	return Finding{Denied: denied}
}

// answerFunc answers each of the searches, and reports whether any got a block.
type answerFunc func(context.Context, []*search) (supplied bool)

func (m *Members) enqueue(ctx context.Context, q *searchQueue, answer answerFunc, s *search) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if q.waiting = append(q.waiting, s); !q.running {
		q.running, q.sooner, q.phase = true, make(chan struct{}, 1), rand.Float64()
		go m.runSearches(context.WithoutCancel(ctx), q, answer)
	} else if s.delay < q.waiting[0].delay && len(q.sooner) == 0 {
		q.sooner <- struct{}{}
	}
}

// runSearches asks one member until every search in its queue has been answered or has ended.
func (m *Members) runSearches(ctx context.Context, q *searchQueue, answer answerFunc) {
	for {
		m.mu.Lock()
		batch, wait := q.next()
		sooner := q.sooner
		m.mu.Unlock()
		switch {
		case len(batch) == 0:
			return
		case wait > 0:
			select {
			case <-time.After(wait):
			case <-batch[0].done:
			case <-sooner:
			}
		case !answer(ctx, batch):
			m.mu.Lock()
			q.lastMiss = time.Now()
			m.mu.Unlock()
		}
	}
}

// next returns the oldest searches that fit in one request. If wait is positive, they are not due and stay queued.
func (q *searchQueue) next() (batch []*search, wait time.Duration) {
	if q.waiting = slices.DeleteFunc(q.waiting, (*search).ended); len(q.waiting) == 0 {
		q.waiting, q.running = nil, false
		return nil, 0
	}
	cids := 0
	for _, s := range q.waiting {
		if cids += len(s.wanted); cids > batchCids && len(batch) > 0 {
			break
		}
		batch = append(batch, s)
	}
	wait = maxBatchDelay
	for _, s := range batch {
		turn := s.began.Add(time.Duration(q.phase * float64(s.spread)))
		wait = min(wait, max(time.Until(q.lastMiss.Add(s.delay)), time.Until(turn)))
	}
	if wait > 0 && cids < batchCids {
		return batch, wait
	}
	q.waiting = slices.Delete(q.waiting, 0, len(batch))
	return batch, 0
}

// answer gives each search the answer of one member, and reports whether the member sent a block.
func (m *Members) answer(ctx context.Context, id peer.ID, batch []*search) (supplied bool) {
	if batch = slices.DeleteFunc(batch, (*search).ended); len(batch) == 0 {
		return false
	}
	began := time.Now()
	rest, err := m.deliver(ctx, id, batch)
	supplied = len(rest) < len(batch)
	needed := slices.ContainsFunc(rest, func(s *search) bool { return !s.ended() })
	if err == nil || supplied || needed || time.Since(began) >= searchTimeout/2 {
		m.recordSearch(id, supplied, err)
	}
	switch {
	case err != nil && supplied:
		m.answer(ctx, id, rest)
	case err != nil && len(rest) > 1: // one unreadable block must not fail the other searches
		supplied = m.answer(ctx, id, rest[:len(rest)/2])
		supplied = m.answer(ctx, id, rest[len(rest)/2:]) || supplied
	default:
		for _, s := range rest {
			s.answers <- Finding{Denied: err == nil}
		}
	}
	return supplied
}

var errSurplusBlock = errors.New("no search needs the block")

// deliver makes one request, hands each search the first of its blocks, and returns the searches that got none.
// Without an error, the member lacks their blocks or is down.
func (m *Members) deliver(ctx context.Context, id peer.ID, batch []*search) (rest []*search, err error) {
	ctx, cancel := untilAllEnd(ctx, batch)
	defer cancel()
	rest = slices.Clone(batch)
	slots := m.linkTo(id).slots
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return rest, ctx.Err()
	}
	for b, err := range m.request(ctx, id, wantedBy(batch)) {
		if errors.Is(err, api.ErrNotFound) {
			return rest, nil
		} else if err != nil {
			return rest, err
		}
		var others []*search
		for _, s := range rest {
			if slices.Contains(s.wanted, b.Cid()) {
				s.answers <- Finding{Block: b, From: id}
			} else {
				others = append(others, s)
			}
		}
		if len(others) == len(rest) {
			return rest, errSurplusBlock
		}
		if rest = others; len(rest) == 0 {
			break
		}
	}
	return rest, ctx.Err()
}

// wantedBy returns the blocks of the searches, each once.
func wantedBy(batch []*search) []cid.Cid {
	wanted := cid.NewSet()
	for _, s := range batch {
		for _, c := range s.wanted {
			wanted.Add(c)
		}
	}
	return wanted.Keys()
}

// recordSearch records the result of a request that was not cancelled early.
func (m *Members) recordSearch(id peer.ID, supplied bool, err error) {
	m.recordResult(id, supplied, false)
	q := &m.linkTo(id).searches
	m.mu.Lock()
	defer m.mu.Unlock()
	if q.failures++; err == nil || supplied {
		q.failures = 0
	}
}

// LeftToBitswap returns those of the nodes that are slow, or do not answer searches.
// Without Members, that is all of them.
func (m *Members) LeftToBitswap(nodes []peer.ID) []peer.ID {
	if m == nil {
		return nodes
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(nodes), func(id peer.ID) bool {
		l := m.links[id]
		return !time.Now().Before(m.slow[id]) && (l == nil || l.searches.failures < maxFailures)
	})
}

// untilAllEnd returns a context that ends with the last of the searches.
func untilAllEnd(parent context.Context, batch []*search) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(parent)
	go func() {
		defer cancel()
		for _, s := range batch {
			select {
			case <-s.done:
			case <-ctx.Done():
				return
			}
		}
	}()
	return ctx, cancel
}

// Only returns a Source that uses one member, however slow.
func (m *Members) Only(id peer.ID) *Source {
	return &Source{members: m, allowSlow: true, slots: make(chan struct{}, requestsPerSource), candidates: []*candidate{{node: id}}}
}
