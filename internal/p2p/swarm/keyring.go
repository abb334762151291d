package swarm

import (
	"bytes"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
)

// Keyring holds the pre-shared keys of the cluster swarm. The last one is current. The others are
// retired: they admit only members, so that one that missed a rotation can receive it.
type Keyring struct{ keys atomic.Pointer[[][]byte] }

// NewKeyring returns a Keyring with at least one key, oldest first.
func NewKeyring(keys ...[]byte) *Keyring {
	k := new(Keyring)
	k.Set(keys)
	return k
}

// Set replaces the keys for new connections.
func (k *Keyring) Set(keys [][]byte) { k.keys.Store(&keys) }

// All returns the keys, oldest first. The caller must not change them.
func (k *Keyring) All() [][]byte { return *k.keys.Load() }

// Current returns the newest key.
func (k *Keyring) Current() []byte {
	keys := k.All()
	return keys[len(keys)-1]
}

func (k *Keyring) isCurrent(key []byte) bool { return bytes.Equal(key, k.Current()) }

// CloseGuests closes the connections of non-members, as is necessary when their key has been retired.
func CloseGuests(h host.Host, t *Trust) {
	networks := []network.Network{h.Network()}
	if both, ok := h.(*transferHost); ok {
		networks = append(networks, both.transfers)
	}
	for _, n := range networks {
		for _, id := range n.Peers() {
			if !t.listed(id) {
				_ = n.ClosePeer(id) // the connections are closed even on error
			}
		}
	}
}
