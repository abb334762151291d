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
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// AddressBook copies the members' addresses into the peerstore, so that Raft and RPC can dial by
// peer ID, and keeps this peer connected to all members. If dialing fails, it requests the address
// from another member: the stored records are useless when both peers have moved, and only a leader
// can update them.
type AddressBook struct {
	self      peer.ID
	known     func() ([]api.Member, error)
	add       func(api.Member)
	forget    func(peer.ID)
	connected func(peer.ID) bool
	// find tries to connect to a member. It is retried in later rounds.
	find func(ctx context.Context, missing api.Member, known []api.Member, round int)

	mu      sync.Mutex
	dialing map[peer.ID]bool
}

// NewAddressBook returns the AddressBook of a host; Run starts it.
func NewAddressBook(t *Trust, h host.Host, members locator) *AddressBook {
	return &AddressBook{self: h.ID(), known: t.Known, dialing: map[peer.ID]bool{},
		add: func(m api.Member) {
			// The connection manager closes non-members' connections first.
			h.ConnManager().Protect(m.ID, memberTag)
			h.Peerstore().AddAddrs(m.ID, Transports(m), peerstore.PermanentAddrTTL)
		},
		forget:    func(id peer.ID) { h.ConnManager().Unprotect(id, memberTag) },
		connected: func(id peer.ID) bool { return h.Network().Connectedness(id) == network.Connected },
		find: func(ctx context.Context, missing api.Member, known []api.Member, round int) {
			dial, cancel := context.WithTimeout(ctx, dialTimeout)
			// Bypass libp2p's dial backoff, which lasts up to 5 minutes after a long partition.
			err := h.Connect(network.WithForceDirectDial(dial, "a member is missing"), peer.AddrInfo{ID: missing.ID})
			cancel()
			if err != nil { // down or moved
				findThrough(ctx, h, members, known, missing.ID, round)
			}
		}}
}

const (
	memberTag       = "member"
	addressInterval = 2 * time.Second
	dialTimeout     = 3 * time.Second
	maxDials        = 32
)

// Run runs until ctx is done. It dials concurrently, so that dead members do not delay live ones.
func (b *AddressBook) Run(ctx context.Context) error {
	var dials sync.WaitGroup
	defer dials.Wait()
	slots := make(chan struct{}, maxDials)
	noted := map[peer.ID]bool{}
	for round := 0; ; round++ {
		known, err := b.known()
		if err != nil {
			return err
		}
		for id := range noted {
			if !slices.ContainsFunc(known, func(m api.Member) bool { return m.ID == id }) {
				b.forget(id)
				delete(noted, id)
			}
		}
		for _, m := range known {
			if m.ID == b.self {
				continue
			}
			b.add(m)
			noted[m.ID] = true
			if b.connected(m.ID) || !b.startDial(m.ID) {
				continue
			}
			dials.Go(func() {
				defer b.endDial(m.ID)
				select {
				case slots <- struct{}{}:
					b.find(ctx, m, known, round)
					<-slots
				case <-ctx.Done():
				}
			})
		}
		if !backoff.Sleep(ctx, addressInterval) {
			return nil
		}
	}
}

// startDial claims a member for dialing, and returns false if a dial is in progress.
func (b *AddressBook) startDial(id peer.ID) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.dialing[id] {
		return false
	}
	b.dialing[id] = true
	return true
}

func (b *AddressBook) endDial(id peer.ID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.dialing, id)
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
	out.Addresses = h.Peerstore().Addrs(id)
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
