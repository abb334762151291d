package nodeseam

import (
	"context"
	"net/netip"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// Cluster is what an embedded node shares with the rest of its peer. Every field is optional.
type Cluster struct {
	// Allocated calls visit, until it returns false, with each pin of the peer that GC waits for after the database
	// has gone back, and returns the pinset's index before the first. It fails unless a leader has confirmed the
	// pinset. If it is nil, the roots of GC stand in.
	Allocated func(ctx context.Context, visit func(api.Pin) bool) (index uint64, _ error)
	// Announce lists the peer's announced addresses in the cluster swarm. Without its own, the
	// node also advertises its own ports at their hosts.
	Announce mesh.Announced
	Swarm    Swarm
	// Health says which members to avoid, and is told of failed requests to them.
	Health *sickness.Table
	// Down reports whether the peer of a member's node is down, so that only bitswap can reach that node.
	Down func(node peer.ID) bool
	// SearchAtLeader calls Local.Search on the leader.
	SearchAtLeader func(context.Context, ops.BlockSearch) (ops.BlockFinding, error)
	// Gateways are the sources of the blocks that no peer has.
	Gateways sourcegateway.List
	// HTTPNetworks are the private networks to which a provider record or an origin may make the node send HTTP.
	HTTPNetworks []netip.Prefix
	// PacksSmallBlocks reports whether small blocks may be stored in packs. Earlier releases read those but
	// cannot replace a corrupt one, so that waits until a rollback is ruled out. If it is nil, they may.
	PacksSmallBlocks func() bool
	// ConvertRepo lets a Pebble repository that Kubo created store its blocks in packs, where Kubo does not find them.
	ConvertRepo bool
	// Seams is nil except in the simulation.
	Seams *Seams
	// Local is filled in when the node is created.
	Local *Local
}
