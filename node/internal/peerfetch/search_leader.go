package peerfetch

import (
	"context"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

const (
	// leaderDelay is the longest time for which a peer, and then the leader, collects searches after a miss.
	leaderDelay = time.Second
	// leaderTimeout is how long the leader may take beyond that.
	leaderTimeout = 3 * time.Second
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
	queue   searchQueue
}

// NewSearcher returns a Searcher. If leader is nil, it always asks the members itself.
func NewSearcher(members *Members, leader LeaderFunc) *Searcher {
	return &Searcher{members: members, leader: leader}
}

// Search is Members.Search. It asks the members itself unless the leader has settled the search.
func (l *Searcher) Search(ctx context.Context, all []peer.ID, wanted []cid.Cid, maxDelay time.Duration) Finding {
	if l.leader != nil && len(wanted) == 1 && len(all) > maxBurst {
		s := &search{done: ctx.Done(), wanted: wanted, answers: make(chan Finding, 1), began: time.Now(), delay: min(maxDelay, leaderDelay)}
		l.members.enqueue(ctx, &l.queue, l.answer, s)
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

// answer gives each search the leader's answer, or the block of the member that the leader names.
func (l *Searcher) answer(parent context.Context, batch []*search) (supplied bool) {
	delay := leaderDelay
	for _, s := range batch {
		delay = min(delay, s.delay)
	}
	ctx, cancel := untilAllEnd(parent, batch)
	defer cancel()
	ctx, cancel = context.WithTimeout(ctx, delay+leaderTimeout)
	defer cancel()
	holder, denied := l.leader(ctx, wantedBy(batch), delay)
	rest := batch
	if holder != "" {
		rest, _ = l.members.deliver(ctx, holder, batch) // after an error the searches ask the members themselves
		l.members.recordResult(holder, len(rest) < len(batch), false)
	}
	for _, s := range rest {
		s.answers <- Finding{Denied: denied && holder == ""}
	}
	return len(rest) < len(batch)
}
