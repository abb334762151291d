package swarm

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// knownMembers is the membership in the pinset.
type knownMembers interface {
	Members() ([]api.Member, error)
	Member(peer.ID) (api.Member, bool, error)
}

// voucher asks a member whether another peer is a member too.
type voucher interface {
	IsMember(ctx context.Context, to, id peer.ID) (bool, error)
}

// Trust decides which peers count as members:
//
//   - the members in the pinset;
//   - the members in the Raft log, which becomes durable before the pinset;
//   - the seeds that admitted this peer, until its own admission reaches the pinset;
//   - peers that a member vouches for, since the leader may have joined while this peer was away.
type Trust struct {
	self        peer.ID
	members     knownMembers
	seeds       []api.Member
	raftMembers atomic.Pointer[func() []peer.ID] // nil until the Raft log is open
	contacts    atomic.Pointer[map[peer.ID]bool] // set by the AddressBook; nil means all members
	prefixOf    func(peer.ID) netip.Prefix
	queue       chan peer.ID

	mu      sync.Mutex
	vouched map[peer.ID]time.Time
	pending map[peer.ID]netip.Prefix
	refused map[peer.ID]time.Time
	// seen holds every member that the pinset has listed in this process. One that is no longer listed
	// was removed, which some members may not know yet, so a majority must vouch for it.
	seen map[peer.ID]bool
}

const (
	// How long lookup results are cached. A denial expires quickly, since members may be behind.
	vouchedTTL = time.Minute
	refusedTTL = 5 * time.Second
	maxRefused = 1024
	// Limits on concurrent lookups of unknown peers.
	maxLookups           = 32
	maxLookupsPerAddress = 2
)

// NewTrust returns a Trust, which decides who is a member. seeds are the members listed when this
// peer was admitted. where returns the IP range from which a peer is connected.
func NewTrust(self peer.ID, members knownMembers, seeds []api.Member, where func(peer.ID) netip.Prefix) *Trust {
	return &Trust{self: self, members: members, seeds: seeds, prefixOf: where, queue: make(chan peer.ID, maxLookups),
		vouched: map[peer.ID]time.Time{}, pending: map[peer.ID]netip.Prefix{}, refused: map[peer.ID]time.Time{}, seen: map[peer.ID]bool{}}
}

// Follow makes the peers that members returns, those in the Raft configuration, count as members too.
func (t *Trust) Follow(members func() []peer.ID) { t.raftMembers.Store(&members) }

// IsMember reports whether a peer may make member calls (INV-MEMBERS). It never blocks: an unknown
// peer is refused and looked up in the background, in time for its next attempt.
func (t *Trust) IsMember(id peer.ID) bool {
	return t.knows(id) || t.startLookup(id, t.prefixOf(id))
}

// isMemberAt is IsMember for a connection that is being established from the address range at.
func (t *Trust) isMemberAt(id peer.ID, at netip.Prefix) bool {
	return t.knows(id) || t.startLookup(id, at)
}

// knows is IsMember without the lookup.
func (t *Trust) knows(id peer.ID) bool {
	if t.listed(id) {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	until, ok := t.vouched[id]
	return ok && time.Now().Before(until)
}

// startLookup queues a lookup, unless the peer was just denied or a limit is reached. It always
// returns false, because the peer is not a member until the lookup confirms it.
func (t *Trust) startLookup(id peer.ID, at netip.Prefix) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, asking := t.pending[id]; asking || time.Now().Before(t.refused[id]) || len(t.pending) >= maxLookups {
		return false
	}
	ofAddress := 0
	for _, other := range t.pending {
		if at.IsValid() && other == at {
			ofAddress++
		}
	}
	if ofAddress < maxLookupsPerAddress {
		t.pending[id] = at
		t.queue <- id // cannot block: the channel holds maxLookups
	}
	return false
}

// listed reports whether this peer's own records list id as a member.
func (t *Trust) listed(id peer.ID) bool {
	if _, ok, err := t.members.Member(id); err == nil && ok {
		return true
	}
	if agreed := t.raftMembers.Load(); agreed != nil && slices.Contains((*agreed)(), id) {
		return true
	}
	if _, admitted, err := t.members.Member(t.self); err == nil && admitted {
		return false
	}
	return slices.ContainsFunc(t.seeds, func(m api.Member) bool { return m.ID == id })
}

// Known returns the members in the pinset and, until this peer's own admission is applied, those
// that were listed when it was admitted.
func (t *Trust) Known() ([]api.Member, error) {
	members, err := t.members.Members()
	if err != nil {
		return nil, fmt.Errorf("read members: %w", err)
	}
	t.markSeen(members)
	for _, seed := range t.seeds {
		if _, recorded, _ := t.members.Member(seed.ID); recorded {
			continue // the usual case, which needs no search
		}
		if t.listed(seed.ID) && !slices.ContainsFunc(members, func(m api.Member) bool { return m.ID == seed.ID }) {
			members = append(members, seed)
		}
	}
	return members, nil
}

// Contacts returns those of Known to which this peer stays connected. They include the voters, so
// asking them about the membership needs no new connections.
func (t *Trust) Contacts() ([]api.Member, error) {
	known, err := t.Known()
	if contacts := t.contacts.Load(); contacts != nil {
		known = slices.DeleteFunc(slices.Clone(known), func(m api.Member) bool { return !(*contacts)[m.ID] })
	}
	return known, err
}

func (t *Trust) markSeen(members []api.Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, m := range members {
		t.seen[m.ID] = true
		delete(t.vouched, m.ID)
	}
}

func (t *Trust) wasSeen(id peer.ID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.seen[id]
}

// Vouch asks the members about each unknown peer that IsMember has queued, until ctx is done.
func (t *Trust) Vouch(ctx context.Context, members voucher) error {
	var lookups sync.WaitGroup
	defer lookups.Wait()
	for {
		select {
		case id := <-t.queue:
			lookups.Go(func() { t.lookup(ctx, members, id) })
		case <-ctx.Done():
			return nil
		}
	}
}

// lookup queries the contacts about an unknown peer, and one confirmation suffices. A former member
// needs a majority of all members. A denial is cached briefly.
func (t *Trust) lookup(ctx context.Context, members voucher, id peer.ID) {
	known, err := t.Contacts()
	former := t.wasSeen(id)
	if former {
		known, err = t.Known()
	}
	if err != nil {
		known = nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	type answer struct{ member, replied bool }
	answers, asked := make(chan answer, len(known)), 0
	for _, m := range known {
		if m.ID == id || m.ID == t.self {
			continue
		}
		asked++
		go func() {
			yes, err := members.IsMember(ctx, m.ID, id)
			answers <- answer{yes && err == nil, err == nil}
		}()
	}
	needed := 1
	if former {
		needed = asked/2 + 1
	}
	found, denied := false, false
	for range asked {
		a := <-answers
		denied = denied || a.replied && !a.member
		if a.member {
			needed--
		}
		if needed == 0 && !found {
			found = true
			t.finishLookup(id, true, false)
			cancel()
		}
	}
	if !found {
		t.finishLookup(id, false, denied)
	}
}

// finishLookup caches the result of a lookup.
func (t *Trust) finishLookup(id peer.ID, member, denied bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.pending, id)
	now := time.Now()
	past := func(_ peer.ID, until time.Time) bool { return !now.Before(until) }
	switch {
	case member:
		maps.DeleteFunc(t.vouched, past)
		t.vouched[id] = now.Add(vouchedTTL)
	case denied:
		maps.DeleteFunc(t.refused, past)
		if len(t.refused) < maxRefused {
			t.refused[id] = now.Add(refusedTTL)
		}
	}
}
