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

// Ask yields what the member with an IPFS node has of some blocks, compared with their CIDs,
// in any order. After an error nothing more is to be had of that member for now.
type Ask func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error]

const (
	// requestsAtOnce of one source are under way: one travels while the next is read from the disk.
	requestsAtOnce = 2
	// mostHolders are asked for one pin, in whatever order. What these lack is looked for otherwise.
	mostHolders = 3
	// perMember requests are under way to one for all sources together, and a further one
	// waits so long before it does without that member.
	perMember = 16
	turnWait  = 5 * time.Second
	// patience is how long a member may take for a block, and avoidFor how long one is not
	// asked that took longer, or broke off.
	patience = 15 * time.Second
	avoidFor = 2 * time.Minute
	// quick is how soon a member should have sent something that had to be left.
	quick = time.Second
	// fast is how many bytes come in a second, at least, of a member that goes on being asked for
	// large blocks, measured over fastTime. A slower one is left to bitswap for slowFor: then the
	// link is the limit and not the processor, and those who fetch the same pin should help one another.
	fast     = 128e6
	fastTime = time.Second
	slowFor  = 10 * time.Minute
	largeOne = 16 << 10
	// unread is how long a member waits at most until it is read from; it may then break off.
	unread = 30 * time.Second
)

// Members are whom sources ask. May be used by anybody at any time.
type Members struct {
	ask Ask

	mu    sync.Mutex
	last  peer.ID               // who has given something most lately; "": nobody yet
	avoid map[peer.ID]time.Time // until when
	slow  map[peer.ID]time.Time // until when it is left to bitswap
	links map[peer.ID]*link
}

// link is how a member is reached.
type link struct {
	turn chan struct{} // has room for the requests that it gets at a time

	// These are guarded by Members.mu.
	active int       // requests under way
	since  time.Time // when the count of bytes began
	bytes  int
}

// NewMembers returns those who answer ask; nil, which has no members, if that is.
func NewMembers(ask Ask) *Members {
	if ask == nil {
		return nil
	}
	return &Members{ask: ask, avoid: map[peer.ID]time.Time{}, slow: map[peer.ID]time.Time{}, links: map[peer.ID]*link{}}
}

// Source returns a way to get blocks that belong together. It asks some of those who should
// have them, and who gave something last or else any one of the others: what was added to one
// member and pinned on others is found so. all are the members' nodes; a holder that is none of
// them is not asked. It is nil when there is nobody to ask.
func (m *Members) Source(holders, all []peer.ID) *Source { return m.source(holders, all, false) }

// LastResort is Source for when bitswap has brought nothing: a slow member is better than none.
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

// begin counts a request, until end.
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

// came counts a block, and says whether they come fast enough.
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

// note remembers how a member was.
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

// Source gets blocks as bitswap does, but ends its answers where nobody has the rest.
type Source struct {
	members *Members
	patient bool // slow members are asked, too
	slots   chan struct{}

	mu      sync.Mutex
	lenders []*lender
}

// lender is one that a source may ask. Guarded by its mu.
type lender struct {
	node  peer.ID
	busy  int  // requests under way
	poor  bool // it had none of what it was asked for last
	broke bool // it is not asked again
}

// GetBlocks asks one after the other for what is missing, until ctx ends.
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

// next is who is asked now: who had something before who had nothing, and the least busy one.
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

// borrow passes on what one has, and returns the rest.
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

// leave has a member not be asked again by this source.
func (s *Source) leave(node peer.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.lenders {
		l.broke = l.broke || l.node == node
	}
}

// request is one. It says what came, and whether the member failed: not where it was us who did
// not read in time, or left it soon.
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
