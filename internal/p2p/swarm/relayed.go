package swarm

import (
	"slices"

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
