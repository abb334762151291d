package nodeseam

import (
	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// Cluster is what an embedded node shares with the rest of its peer. Every field is optional.
type Cluster struct {
	// Announce lists the peer's announced addresses in the cluster swarm. Without its own, the
	// node also advertises its own ports at their hosts.
	Announce mesh.Announced
	// Health says which members to avoid, and is told of failed requests to them.
	Health *sickness.Table
}
