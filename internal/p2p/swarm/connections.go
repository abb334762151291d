package swarm

import (
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
)

// Relayed returns, ordered by ID, the peers to which this one is connected only through a relay.
func (b *AddressBook) Relayed() (ids []peer.ID) {
	swarm := b.reconnector.mesh.Host.Network()
	for _, id := range swarm.Peers() {
		conns := swarm.ConnsToPeer(id)
		if len(conns) > 0 && !slices.ContainsFunc(conns, func(c network.Conn) bool { return !mesh.Relayed(c.RemoteMultiaddr()) }) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// ConnectedAt returns when the newest connection to a peer was opened, or zero if there is none.
func (b *AddressBook) ConnectedAt(id peer.ID) (newest time.Time) {
	for _, c := range b.reconnector.mesh.Host.Network().ConnsToPeer(id) {
		if opened := c.Stat().Opened; opened.After(newest) {
			newest = opened
		}
	}
	return newest
}
