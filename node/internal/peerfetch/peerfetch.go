package peerfetch

import (
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// RequestFunc requests blocks from the member that runs the given IPFS node. It yields those that
// the member has, verified and in any order. An error ends the request.
type Ask func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error]

const (
	// requestsPerSource lets one response be transferred while the next is read from disk.
	requestsAtOnce = 2
	// maxHolders is how many randomly chosen holders a source tries.
	mostHolders = 3
	// requestsPerMember limits concurrent requests to one member from all sources. A further request
	// waits up to slotTimeout and then skips the member.
	perMember = 16
	turnWait  = 5 * time.Second
	// blockTimeout is how long a member may take per block. A member that times out or fails is avoided
	// for failureBackoff.
	patience = 15 * time.Second
	avoidFor = 2 * time.Minute
	// firstBlockTimeout: a member also counts as failed if a cancelled request had received nothing for this
	// long.
	quick = time.Second
	// minRate is the rate in bytes per second, measured over rateWindow on blocks of at least
	// largeBlockSize, below which a member is left to bitswap for slowBackoff. The link is then the
	// bottleneck rather than the CPU, and bitswap lets peers that fetch the same pin help one another.
	fast     = 128e6
	fastTime = time.Second
	slowFor  = 10 * time.Minute
	largeOne = 16 << 10
	// readerTimeout is how long a member waits for this node to read before it may abort the request.
	unread = 30 * time.Second
)

// Members tracks the health of the members that sources fetch from. It is safe for concurrent use.
type Members struct {
	ask Ask

	mu    sync.Mutex
	last  peer.ID               // the member that most recently supplied a block, or ""
	avoid map[peer.ID]time.Time // failed members, with the end of their backoff
	slow  map[peer.ID]time.Time // members left to bitswap, with the end of their backoff
	links map[peer.ID]*link
}

// link tracks the requests to one member.
type link struct {
	turn chan struct{} // semaphore of requestsPerMember

	// These are guarded by Members.mu.
	active int       // requests in progress
	since  time.Time // start of the rate window
	bytes  int
}

// NewMembers returns members that are reached through request. If request is nil it returns nil,
// which has no members.
func NewMembers(ask Ask) *Members {
	if ask == nil {
		return nil
	}
	return &Members{ask: ask, avoid: map[peer.ID]time.Time{}, slow: map[peer.ID]time.Time{}, links: map[peer.ID]*link{}}
}

// Source returns a source for related blocks, or nil if no member is usable. all lists the members'
// nodes. The source tries up to maxHolders of those in holders, plus one other: the last member to
// supply a block, or a random one. That finds content that was added on one member and allocated to others.
func (m *Members) Source(holders, all []peer.ID) *Source { return m.source(holders, all, false) }

// LastResort is like Source but includes slow members. Use it when bitswap has stalled.
func (m *Members) LastResort(holders, all []peer.ID) *Source { return m.source(holders, all, true) }

func (m *Members) source(holders, all []peer.ID, patient bool) *Source {
	if m == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s := &Source{members: m, patient: patient, slots: make(chan struct{}, requestsAtOnce)}
	var others []peer.ID
	last := false
	for _, i := range rand.Perm(len(all)) {
		switch id := all[i]; {
		case time.Now().Before(m.avoid[id]), !patient && time.Now().Before(m.slow[id]):
		case len(s.lenders) < mostHolders && slices.Contains(holders, id):
			s.lenders = append(s.lenders, &lender{node: id})
		case id == m.last:
			last = true
		default:
			others = append(others, id)
		}
	}
	if last {
		others = []peer.ID{m.last}
	}
	if len(others) > 0 {
		s.lenders = append(s.lenders, &lender{node: others[0]})
	}
	if len(s.lenders) == 0 {
		return nil
	}
	return s
}

func (m *Members) linkTo(id peer.ID) *link {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.links[id] == nil {
		m.links[id] = &link{turn: make(chan struct{}, perMember)}
	}
	return m.links[id]
}

// beginRequest counts a request as active until end is called.
func (m *Members) begin(l *link) (end func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l.active++; l.active == 1 {
		l.since, l.bytes = time.Now(), 0
	}
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		l.active--
	}
}

// recordBlock counts a received block and reports whether the member is fast enough.
func (m *Members) came(id peer.ID, l *link, size int) bool {
	if size < largeOne {
		return true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	l.bytes += size
	took := time.Since(l.since)
	if took < fastTime {
		return true
	}
	if float64(l.bytes) < fast*took.Seconds() {
		m.slow[id] = time.Now().Add(slowFor)
		return false
	}
	l.since, l.bytes = time.Now(), 0
	return true
}

// recordResult records the outcome of a request.
func (m *Members) note(id peer.ID, gave, failed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if gave {
		m.last = id
	}
	if until := time.Now().Add(avoidFor); failed && until.After(m.avoid[id]) {
		m.avoid[id] = until
	}
}

// Source fetches blocks like a bitswap session, but ends a request when no member has the remaining blocks.
type Source struct {
	members *Members
	patient bool // slow members are used too
	slots   chan struct{}

	mu      sync.Mutex
	lenders []*lender
}

// candidate is a member that a source may use. It is guarded by Source.mu.
type lender struct {
	node  peer.ID
	busy  int  // requests in progress
	poor  bool // its last request returned no blocks
	broke bool // not used again
}

// GetBlocks tries the members in turn for the blocks that are still missing. It closes the channel
// when all were tried or ctx ends.
func (s *Source) GetBlocks(ctx context.Context, wanted []cid.Cid) (<-chan blocks.Block, error) {
	out := make(chan blocks.Block)
	go func() {
		defer close(out)
		select {
		case s.slots <- struct{}{}:
			defer func() { <-s.slots }()
		case <-ctx.Done():
			return
		}
		missing, asked := slices.Clone(wanted), map[*lender]bool{}
		for len(missing) > 0 && ctx.Err() == nil {
			l := s.next(asked)
			if l == nil {
				return
			}
			asked[l] = true
			missing = s.borrow(ctx, l, missing, out)
		}
	}()
	return out, nil
}

// pick returns the next untried member, preferring those that had blocks, and then the least busy.
func (s *Source) next(asked map[*lender]bool) (best *lender) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.lenders {
		switch {
		case asked[l], l.broke:
		case best == nil, best.poor && !l.poor, best.poor == l.poor && l.busy < best.busy:
			best = l
		}
	}
	if best != nil {
		best.busy++
	}
	return best
}

// fetchFrom sends the blocks that one member has to out and returns the rest.
func (s *Source) borrow(ctx context.Context, l *lender, wanted []cid.Cid, out chan<- blocks.Block) (missing []cid.Cid) {
	had, failed := map[cid.Cid]bool{}, false
	timer := time.NewTimer(turnWait)
	defer timer.Stop()
	at := s.members.linkTo(l.node)
	select {
	case at.turn <- struct{}{}:
		had, failed = s.request(ctx, l.node, at, wanted, out)
		<-at.turn
		s.members.note(l.node, len(had) > 0, failed)
	case <-timer.C:
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l.busy--
	l.poor, l.broke = len(had) == 0, l.broke || failed
	return slices.DeleteFunc(wanted, func(c cid.Cid) bool { return had[c] })
}

// exclude stops this source from using a member.
func (s *Source) leave(node peer.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.lenders {
		l.broke = l.broke || l.node == node
	}
}

// request makes one request and returns the blocks received and whether the member failed. It is
// not the member's fault if this node read too slowly or cancelled early.
func (s *Source) request(parent context.Context, node peer.ID, at *link, wanted []cid.Cid, out chan<- blocks.Block) (had map[cid.Cid]bool, failed bool) {
	ctx, cancel := context.WithCancel(parent)
	defer cancel()
	slow := time.AfterFunc(patience, cancel)
	defer slow.Stop()
	defer s.members.begin(at)()
	begun, came, waited := time.Now(), false, time.Duration(0)
	had = map[cid.Cid]bool{}
	for b, err := range s.members.ask(ctx, node, wanted) {
		if err != nil {
			failed = waited < unread
			break
		}
		slow.Stop()
		came = true
		offered := time.Now()
		select {
		case out <- b:
			had[b.Cid()] = true
		case <-parent.Done():
			return had, false
		}
		waited = max(waited, time.Since(offered))
		if !s.members.came(node, at, len(b.RawData())) && !s.patient {
			s.leave(node)
			return had, false
		}
		slow.Reset(patience)
	}
	if parent.Err() != nil {
		return had, !came && time.Since(begun) > quick
	}
	return had, failed || ctx.Err() != nil
}
