package peerfetch

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

const (
	// leaderDelay is the longest time for which a peer, and then the leader, collects searches after a miss.
	leaderDelay = time.Second
	// leaderTimeout is how long the leader may take beyond that.
	leaderTimeout = 5 * time.Second
	// leaderBackoff is how long the leader is not asked after a timeout. It or a member hangs, and waiting for both
	// the leader and that member would outlast a fetch's session.
	leaderBackoff = 30 * time.Second
)

// LeaderFunc has the leader ask every member for some blocks, after it has collected other peers' searches for at
// most delay. It returns a member that has one of the blocks, or else whether that is denied as in Finding.
type LeaderFunc func(ctx context.Context, wanted []cid.Cid, delay time.Duration) (holder peer.ID, denied bool)

// Searcher searches the members. In a large cluster it leaves single blocks, which are mostly absent roots, to the
// leader. The leader is connected to every member anyway, and combines the searches of all peers, so the requests
// grow with the number of peers and not with its square. It is safe for concurrent use.
type Searcher struct {
	members *Members
	leader  LeaderFunc
	// A queue has one request in progress, so searches with a short delay have their own.
	usual, urgent searchQueue
	timedOut      atomic.Pointer[time.Time] // when a request last did
}

// NewSearcher returns a Searcher that has not asked the leader yet.
func NewSearcher(members *Members, leader LeaderFunc) *Searcher {
	return &Searcher{members: members, leader: leader}
}

// Search is Members.Search. It asks the members itself unless the leader has settled the search.
func (l *Searcher) Search(ctx context.Context, all []peer.ID, wanted []cid.Cid, maxDelay time.Duration) Finding {
	if len(wanted) == 1 && len(all) > maxBurst && !l.backsOff() {
		s := &search{done: ctx.Done(), wanted: wanted, answers: make(chan Finding, 1), began: time.Now(), delay: min(maxDelay, leaderDelay)}
		queue := &l.usual
		if s.delay < leaderDelay {
			queue = &l.urgent
		}
		l.members.enqueue(ctx, queue, l.answer, s)
		select {
		case found := <-s.answers:
			if found.Block != nil || found.Denied {
				return found
			}
		case <-ctx.Done():
			return Finding{}
		}
	}
	return l.members.Search(ctx, all, wanted, maxDelay)
}

func (l *Searcher) backsOff() bool {
	at := l.timedOut.Load()
	return at != nil && time.Since(*at) < leaderBackoff
}

// answer gives each search the leader's answer, or the block of the member that the leader names.
func (l *Searcher) answer(parent context.Context, batch []*search) (supplied bool) {
	ctx, cancel := untilAllEnd(parent, batch)
	defer cancel()
	holder, denied := l.ask(ctx, batch)
	rest := batch
	if holder != "" {
		ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
		defer cancel()
		rest, _ = l.members.deliver(ctx, holder, batch) // after an error the searches ask the members themselves
		l.members.recordResult(holder, len(rest) < len(batch), false)
	}
	for _, s := range rest {
		s.answers <- Finding{Denied: denied && holder == ""}
	}
	return len(rest) < len(batch)
}

func (l *Searcher) ask(ctx context.Context, batch []*search) (holder peer.ID, denied bool) {
	if l.backsOff() {
		return "", false
	}
	delay := leaderDelay
	for _, s := range batch {
		delay = min(delay, s.delay)
	}
	ctx, cancel := context.WithTimeout(ctx, delay+leaderTimeout)
	defer cancel()
	holder, denied = l.leader(ctx, wantedBy(batch), delay)
	if ctx.Err() == context.DeadlineExceeded {
		l.timedOut.Store(new(time.Now()))
	}
	return holder, denied
}
