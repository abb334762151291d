package peers

import (
	"maps"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Unfetched is a set of pins of which one peer has no block. The zero value is empty.
type Unfetched map[string]int64 // maps the CID to the time of the pin's last request, in Unix nanoseconds

// Add adds a pin to the set.
func (u Unfetched) Add(pin api.Pin) { u[pin.Cid.KeyString()] = pin.LastRequested().UnixNano() }

// has reports whether the pin is in the set. It is false for a pin that was requested again since
// Add, because an upload may have brought its blocks.
func (u Unfetched) has(pin api.Pin) bool {
	requested, ok := u[pin.Cid.KeyString()]
	return ok && requested == pin.LastRequested().UnixNano()
}

// unfetchedByPeer holds, for each peer, the pins of which it has no block, even while it is down.
type unfetchedByPeer struct {
	mu   sync.Mutex
	sets map[peer.ID]Unfetched
}

// SetUnfetched replaces the set of pins of which a peer has no block.
func (c *Peers) SetUnfetched(id peer.ID, pins Unfetched) {
	u := &c.unfetched
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.sets == nil {
		u.sets = map[peer.ID]Unfetched{}
	}
	u.sets[id] = pins
}

// ForgetUnfetched forgets which pins a peer has no block of, for each peer that gone selects.
func (c *Peers) ForgetUnfetched(gone func(peer.ID) bool) {
	u := &c.unfetched
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.sets, func(id peer.ID, _ Unfetched) bool { return gone(id) })
}

// MayHave reports whether a peer may have blocks of a pin that is allocated to it. It is false
// only if the peer, when it last answered, had searched for the pin without finding a block.
func (c *Peers) MayHave(id peer.ID, pin api.Pin) bool {
	u := &c.unfetched
	u.mu.Lock()
	defer u.mu.Unlock()
	return pin.AllocatedTo(id) && !u.sets[id].has(pin)
}
