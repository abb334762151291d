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
