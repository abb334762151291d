package peerfetch

import (
	"cmp"
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// RequestFunc requests blocks from the member that runs the given IPFS node. It yields those that
// the member has, verified and in any order. An error ends the request. Its code is not_found if
// the member is known to be down.
type RequestFunc func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error]

const (
	// requestsPerSource limits a Source's concurrent requests. Two let one response travel while the
	// next is read from disk.
	requestsPerSource = 2
	// maxHolders is how many of a pin's holders one Source tries.
	maxHolders = 3
	// requestsPerMember limits concurrent requests to one member from all sources. A further request
	// waits up to slotTimeout and then skips the member.
	requestsPerMember = 16
	slotTimeout       = 5 * time.Second
	// blockTimeout is how long a member may take per block. A member that times out or fails is avoided.
	blockTimeout = 15 * time.Second
	// firstBlockTimeout is how long a request may go without its first block before cancelling it
	// counts as a failure of the member.
	firstBlockTimeout = time.Second
	// minRate is the rate in bytes per second, measured over rateWindow on blocks of at least
	// largeBlockSize, below which a member is left to bitswap for slowBackoff. The link is then the
	// bottleneck rather than the CPU, and bitswap lets peers that fetch the same pin help one another.
	minRate        = 128e6
	rateWindow     = time.Second
	slowBackoff    = 10 * time.Minute
	largeBlockSize = 16 << 10
	// readerTimeout is how long a member waits for this node to read before it may abort the request.
	readerTimeout = 30 * time.Second
)

// Members tracks the requests to the cluster members and their rates, across all fetches. It is safe for
// concurrent use.
type Members struct {
	request RequestFunc
	health  *sickness.Table

	mu    sync.Mutex
	last  peer.ID               // the member that most recently supplied a block without being asked as a holder, or ""
	slow  map[peer.ID]time.Time // members left to bitswap, with the end of their backoff
	links map[peer.ID]*link
}

// link tracks the requests to one member.
type link struct {
	slots chan struct{} // semaphore of requestsPerMember

	// These are guarded by Members.mu.
	active int       // requests in progress
	since  time.Time // start of the current rate measurement; see rateWindow
	bytes  int
	latest time.Time // arrival of the last block

	searches searchQueue
}

// NewMembers returns a Members whose sources fetch blocks by calling request. If request is nil it
// returns nil, which is valid and has no sources. nearby, which may be nil, returns the nodes to prefer.
// health, which may be nil, orders the members.
func NewMembers(request RequestFunc, nearby func() []peer.ID, health *sickness.Table) *Members {
	if request == nil {
		return nil
	}
	if health = cmp.Or(health, new(sickness.Table)); nearby != nil {
		health.UseNearby(nearby)
	}
	return &Members{request: request, health: health, slow: map[peer.ID]time.Time{}, links: map[peer.ID]*link{}}
}

// Source returns a Source for the blocks of one pin or batch, or nil if no member is usable. all
// lists the members' nodes. The source tries up to maxHolders of those in holders, plus the pin's
// receiver, which may be "", and the last other member to supply a block, or else a random one. That
// finds content that was added on one member and allocated to others.
//
// The source prefers the nearer ones, and keeps to them when they are slow: bitswap would fetch from
// the farthest as well.
//
// Slow members are included with allowSlow. Use that when bitswap has stalled.
func (m *Members) Source(receiver peer.ID, holders, all []peer.ID, allowSlow bool) *Source {
	if m == nil {
		return nil
	}
	all = slices.DeleteFunc(slices.Clone(all), m.avoids)
	known := slices.DeleteFunc(slices.Clone(all), func(id peer.ID) bool { return id != receiver && !slices.Contains(holders, id) })
	groups := m.health.Order(known)
	m.mu.Lock()
	defer m.mu.Unlock()
	usable := func(id peer.ID) bool { return allowSlow || !time.Now().Before(m.slow[id]) }
	s, places := &Source{members: m, allowSlow: allowSlow, slots: make(chan struct{}, requestsPerSource)}, maxHolders
	for i, group := range groups {
		for _, id := range group {
			c := &candidate{node: id, holder: slices.Contains(holders, id), lead: len(groups) - 1 - i}
			if c.lead == 0 && !usable(id) || id != receiver && places == 0 {
				continue
			}
			if s.candidates = append(s.candidates, c); c.holder && places > 0 {
				places--
			}
		}
	}
	others := slices.DeleteFunc(all, func(id peer.ID) bool { return !usable(id) || s.tries(id) })
	if slices.Contains(others, m.last) {
		s.candidates = append(s.candidates, &candidate{node: m.last})
	} else if len(others) > 0 && (!s.tries(receiver) || slices.Contains(holders, receiver)) {
		s.candidates = append(s.candidates, &candidate{node: others[rand.IntN(len(others))]})
	}
	if s.tries(receiver) {
		for _, c := range s.candidates {
			c.empty = c.node != receiver // the holders of a new pin have only just begun
		}
	}
	if len(s.candidates) == 0 {
		return nil
	}
	return s
}

func (s *Source) tries(node peer.ID) bool {
	return slices.ContainsFunc(s.candidates, func(c *candidate) bool { return c.node == node })
}

func (m *Members) linkTo(id peer.ID) *link {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.links[id] == nil {
		m.links[id] = &link{slots: make(chan struct{}, requestsPerMember)}
	}
	return m.links[id]
}

// beginRequest counts a request as active until end is called.
func (m *Members) beginRequest(l *link) (end func()) {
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
func (m *Members) recordBlock(id peer.ID, l *link, size int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l.latest = time.Now(); size < largeBlockSize {
		return true
	}
	l.bytes += size
	took := time.Since(l.since)
	if took < rateWindow {
		return true
	}
	if float64(l.bytes) < minRate*took.Seconds() {
		m.slow[id] = time.Now().Add(slowBackoff)
		return false
	}
	l.since, l.bytes = time.Now(), 0
	return true
}

// sinceLastBlock returns how long ago a member last sent a block.
func (m *Members) sinceLastBlock(id peer.ID) time.Duration {
	l := m.linkTo(id)
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(l.latest)
}

// avoids reports whether a member is sick or has failed recently. Search still asks it.
func (m *Members) avoids(id peer.ID) bool { return m.health.Avoids(id, sickness.Blocks) }

func (m *Members) recordResult(id peer.ID, supplied, failed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if supplied {
		m.last = id
	}
	if failed {
		m.health.Failed(id, sickness.Blocks)
	}
}

// Source fetches blocks like a bitswap session, but ends a request when no member has the remaining blocks.
type Source struct {
	members   *Members
	allowSlow bool // slow members are used too
	slots     chan struct{}

	mu         sync.Mutex
	candidates []*candidate
}

// candidate is a member that a source may use. It is guarded by Source.mu.
type candidate struct {
	node     peer.ID
	holder   bool // it was chosen as a holder of the pin; never changes
	lead     int  // how many groups of the holders and the receiver are farther; never changes
	busy     int  // requests in progress
	empty    bool // its last request returned no blocks, or its first is expected to
	excluded bool // it failed or was too slow, so this source does not use it again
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
		missing, tried := slices.Clone(wanted), map[*candidate]bool{}
		for len(missing) > 0 && ctx.Err() == nil {
			l := s.pick(tried)
			if l == nil {
				return
			}
			tried[l] = true
			missing = s.fetchFrom(ctx, l, missing, out)
		}
	}()
	return out, nil
}

// before reports whether c is tried before other: it is nearer, or else had blocks, or else is less busy.
func (c *candidate) before(other *candidate) bool {
	switch {
	case c.lead != other.lead:
		return c.lead > other.lead
	case c.empty != other.empty:
		return other.empty
	}
	return c.busy < other.busy
}

// pick returns the next untried member.
func (s *Source) pick(tried map[*candidate]bool) (best *candidate) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.candidates {
		switch {
		case tried[l], l.excluded:
		case best == nil, l.before(best):
			best = l
		}
	}
	if best != nil {
		best.busy++
	}
	return best
}

// fetchFrom sends the blocks that one member has to out and returns the rest.
func (s *Source) fetchFrom(ctx context.Context, l *candidate, wanted []cid.Cid, out chan<- blocks.Block) (missing []cid.Cid) {
	received, failed := map[cid.Cid]bool{}, false
	at := s.members.linkTo(l.node)
	select {
	case at.slots <- struct{}{}:
		received, failed = s.request(ctx, l, at, wanted, out)
		<-at.slots
		s.members.recordResult(l.node, len(received) > 0 && !l.holder, failed)
	case <-time.After(slotTimeout):
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l.busy--
	l.empty, l.excluded = len(received) == 0, l.excluded || failed
	return slices.DeleteFunc(wanted, func(c cid.Cid) bool { return received[c] })
}

func (s *Source) exclude(node peer.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.candidates {
		l.excluded = l.excluded || l.node == node
	}
}

// request makes one request and returns the blocks received and whether the member failed. It is
// not the member's fault if this node read too slowly or cancelled early.
func (s *Source) request(parent context.Context, l *candidate, at *link, wanted []cid.Cid,
	out chan<- blocks.Block) (received map[cid.Cid]bool, failed bool) {
	ctx, cancel := context.WithCancel(parent)
	defer cancel()
	if l.lead > 0 { // a farther member can take over
		var stop func()
		ctx, stop = s.members.health.Watch(ctx, l.node)
		defer stop()
	}
	slow := time.AfterFunc(blockTimeout, cancel)
	defer slow.Stop()
	defer s.members.beginRequest(at)()
	begun, gotBlock, waited := time.Now(), false, time.Duration(0)
	received = map[cid.Cid]bool{}
	for b, err := range s.members.request(ctx, l.node, wanted) {
		if err != nil {
			failed = waited < readerTimeout
			break
		}
		slow.Stop()
		gotBlock = true
		offered := time.Now()
		select {
		case out <- b:
			received[b.Cid()] = true
		case <-parent.Done():
			return received, false
		}
		waited = max(waited, time.Since(offered))
		if !s.members.recordBlock(l.node, at, len(b.RawData())) && !s.allowSlow && l.lead == 0 {
			s.exclude(l.node)
			return received, false
		}
		slow.Reset(blockTimeout)
	}
	if parent.Err() != nil {
		return received, !gotBlock && time.Since(begun) > firstBlockTimeout
	}
	return received, failed || ctx.Err() != nil
}
