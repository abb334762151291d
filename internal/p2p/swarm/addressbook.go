package swarm

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/ring"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// AddressBook copies the members' addresses into the peerstore, so that Raft and RPC can dial by
// peer ID. It keeps this peer connected to its contacts, and closes idle connections to other
// members. If dialing fails, it requests the address from another member: the stored records are
// useless when both peers have moved, and only a leader can update them.
type AddressBook struct {
	liveness
	self      peer.ID
	known     func() ([]api.Member, error)
	contacts  func(known []api.Member) map[peer.ID]bool
	used      func() map[peer.ID]bool    // the members dialed or called since the last call
	down      func(peer.ID) bool         // the leader has marked the member down
	view      func(peer.ID) api.PeerView // the leader's view of the member
	transfers func(peer.ID) bool         // see carriesBlocks
	add       func(api.Member)
	forget    func(peer.ID)
	connected func(peer.ID) bool
	busy      func(peer.ID) bool // a stream is open
	hangUp    func(peer.ID)
	// clearBackoff lets the next call dial. libp2p's backoff lasts up to 5 minutes after a long partition.
	clearBackoff func(peer.ID)
	// find tries to connect to a member. It is retried in later rounds.
	find        func(ctx context.Context, missing api.Member, known []api.Member, round int)
	reconnector reconnector

	mu    sync.Mutex
	links map[peer.ID]*link
	cut   []api.Condition // see Conditions
}

// link is the state of the connection to one member.
type link struct {
	addrs   []multiaddr.Multiaddr // as last added to the peerstore
	usedAt  time.Time             // only Run's goroutine uses it
	cutAt   time.Time             // since when the member is up and unreachable; like usedAt
	process uint64                // the member's process at cutAt; like usedAt
	contact bool
	dialing bool
	failed  bool // the last dial failed

	pingIn   int // rounds; see pingDue; like usedAt
	heardFor int // rounds in a row with data from the member; like usedAt
}

// NewAddressBook returns the AddressBook of a host that was opened with g; Run starts it.
func NewAddressBook(t *Trust, h host.Host, g *Gater, members locator, c Cluster) *AddressBook {
	topology := &topology{self: h.ID(), cluster: c}
	reconnector := newReconnector(t, h, members, c)
	return &AddressBook{self: h.ID(), known: t.Known, used: g.usage.take, links: map[peer.ID]*link{},
		contacts: func(known []api.Member) map[peer.ID]bool {
			contacts := topology.contacts(known)
			t.contacts.Store(&contacts)
			return contacts
		},
		down:      func(id peer.ID) bool { view, _ := c.View(id); return view.State == api.PeerDown },
		view:      func(id peer.ID) api.PeerView { view, _ := c.View(id); return view },
		liveness:  liveness{signs: &g.signs, ping: func(ctx context.Context, id peer.ID) error { return ping(ctx, h, id) }},
		transfers: func(id peer.ID) bool { return carriesBlocks(h, id) },
		add: func(m api.Member) {
			// The connection manager closes non-members' connections first.
			h.ConnManager().Protect(m.ID, memberTag)
			h.Peerstore().AddAddrs(m.ID, Transports(m), peerstore.PermanentAddrTTL)
		},
		forget:    func(id peer.ID) { h.ConnManager().Unprotect(id, memberTag) },
		connected: func(id peer.ID) bool { return h.Network().Connectedness(id) == network.Connected },
		busy:      func(id peer.ID) bool { return hasStreams(h, id) },
		hangUp:    func(id peer.ID) { closeDialed(h, id) },
		clearBackoff: func(id peer.ID) {
			if s, ok := h.Network().(*swarm.Swarm); ok {
				s.Backoff().Clear(id)
			}
		},
		find: reconnector.find, reconnector: reconnector}
}

const (
	memberTag       = "member"
	addressInterval = 2 * time.Second
	dialTimeout     = 3 * time.Second
	maxDials        = 32
)

// Reaches reports whether a member is connected and responds, or is dialed only on demand and has not failed.
func (b *AddressBook) Reaches(id peer.ID) bool {
	if b.connected(id) {
		return !b.Unresponsive(id)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	l := b.links[id]
	return l != nil && !l.contact && !l.failed
}

// Run runs until ctx is done. It dials concurrently, so that dead members do not delay live ones.
func (b *AddressBook) Run(ctx context.Context) error {
	var dials sync.WaitGroup
	defer dials.Wait()
	slots := make(chan struct{}, maxDials)
	for round := 0; ; round++ {
		known, err := b.known()
		if err != nil {
			return err
		}
		contacts, used := b.contacts(known), b.used()
		links := b.update(known)
		b.checkLinks(ctx, links, &dials)
		for _, l := range links {
			if !b.maintain(l.member, l.link, contacts[l.member.ID], used[l.member.ID]) {
				continue
			}
			dials.Go(func() {
				defer b.endDial(l.member.ID, l.link)
				select {
				case slots <- struct{}{}:
					b.find(ctx, *l.member, known, round)
					<-slots
				case <-ctx.Done():
				}
			})
		}
		worker.Report(ctx, nil)
		if !backoff.Poll(ctx, addressInterval) {
			return nil
		}
	}
}

type memberLink struct {
	member *api.Member
	link   *link
}

// update makes the links and the peerstore match the other members, and returns their links.
func (b *AddressBook) update(known []api.Member) []memberLink {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := make([]memberLink, 0, len(known))
	for i := range known {
		m := &known[i]
		if m.ID == b.self {
			continue
		}
		l := b.links[m.ID]
		if l == nil {
			l = &link{usedAt: time.Now()}
		}
		if b.links[m.ID] == nil || !slices.EqualFunc(l.addrs, m.Addresses, multiaddr.Multiaddr.Equal) {
			b.add(*m)
			b.links[m.ID], l.addrs = l, m.Addresses
		}
		out = append(out, memberLink{m, l})
	}
	if len(b.links) > len(out) {
		for id := range b.links {
			if !slices.ContainsFunc(known, func(m api.Member) bool { return m.ID == id }) {
				b.forget(id)
				b.signs.states.Delete(id)
				delete(b.links, id)
			}
		}
	}
	return out
}

// maintain closes the connection to a member if it is idle. It returns true if the member must be
// dialed: it is a contact, or a call could not connect and the leader does not know it to be down.
func (b *AddressBook) maintain(m *api.Member, l *link, contact, used bool) (dial bool) {
	connected := b.connected(m.ID)
	if connected && (contact || used || b.busy(m.ID)) {
		l.usedAt = time.Now()
	}
	if connected && time.Since(l.usedAt) >= ring.IdleTimeout {
		b.hangUp(m.ID)
	}
	if !connected {
		b.clearBackoff(m.ID)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	l.contact, l.failed = contact, l.failed && !connected
	if connected || l.dialing || !contact && (!used && !l.failed || b.down(m.ID)) {
		return false
	}
	b.add(*m) // in case the peerstore has dropped an address
	l.dialing = true
	return true
}

func (b *AddressBook) endDial(id peer.ID, l *link) {
	failed := !b.connected(id)
	b.mu.Lock()
	defer b.mu.Unlock()
	l.dialing, l.failed = false, failed
}

// locator queries a member for the addresses of another.
type locator interface {
	Whereabouts(ctx context.Context, to, id peer.ID) (api.Member, error)
}

// maxSharedAddrs limits the addresses sent and accepted per member.
const maxSharedAddrs = 32

// ConnectedAddrs returns the advertised addresses of a connected member. h is nil in simulation.
func ConnectedAddrs(h host.Host, t *Trust, id peer.ID) api.Member {
	out := api.Member{ID: id}
	if h == nil || !t.listed(id) || h.Network().Connectedness(id) != network.Connected {
		return out
	}
	out.Addresses = slices.DeleteFunc(h.Peerstore().Addrs(id), mesh.Relayed)
	out.Addresses = out.Addresses[:min(len(out.Addresses), maxSharedAddrs)]
	return out
}

// findThrough queries one connected member, a different one each round, for a missing member's
// addresses, and dials them. The handshake verifies the ID, so a wrong answer costs only a dial.
func findThrough(ctx context.Context, h host.Host, members locator, known []api.Member, missing peer.ID, round int) {
	var connected []peer.ID
	for _, m := range known {
		if m.ID != h.ID() && h.Network().Connectedness(m.ID) == network.Connected {
			connected = append(connected, m.ID)
		}
	}
	if len(connected) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	reported, err := members.Whereabouts(ctx, connected[round%len(connected)], missing)
	if err != nil {
		return // that member is busy or runs an older release; the next round tries another
	}
	fresh := newAddresses(h.Peerstore().Addrs(missing), reported.Addresses)
	if len(fresh) == 0 {
		return
	}
	h.Peerstore().AddAddrs(missing, fresh, peerstore.TempAddrTTL)
	_ = h.Connect(network.WithForceDirectDial(ctx, "address from a member"), peer.AddrInfo{ID: missing}) // retried in the next round
}

func newAddresses(have, reported []multiaddr.Multiaddr) []multiaddr.Multiaddr {
	var out []multiaddr.Multiaddr
	for _, addr := range reported[:min(len(reported), maxSharedAddrs)] {
		if !multiaddr.Contains(have, addr) {
			out = append(out, addr)
		}
	}
	return out
}
