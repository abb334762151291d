package adderseam

import (
	"context"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/held"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/replica/writeack"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
)

// Peer is what an adder shares with the rest of its peer.
type Peer struct {
	Cluster Cluster      // if set, it replaces Deps.Cluster
	Scratch *scratch.Dir // takes large collections; may be nil
	Pinset  held.Pinset  // has the pins that yield to an add at max-pins; may be nil
	// Location returns a member's failure domains, from the largest down to its zone, or none if it has no zone.
	// If it is nil, all peers count as nearby.
	Location func(peer.ID) []string
	// MayEstimate reports whether the leader is in another zone, and would place an add as this peer does. It may be nil.
	MayEstimate func() bool
}

// Cluster has every method that an add needs to wait for its copies, replace failed holders, and have
// existing copies hashed (INV-COPIES).
type Cluster interface {
	writeack.Cluster
	writeack.Allocator
	statusquery.Lister
	PinLister
}

// ConsistentReader can wait until the local pinset is current.
type ConsistentReader interface {
	ReadAt(context.Context, api.ReadPoint) (uint64, error)
}

// PinReader shows the pins of a namespace.
type PinReader interface {
	ConsistentReader
	AllocationIn(ctx context.Context, namespace string, c api.Cid) (api.Pin, error)
}

// PinLister lists the pins of a namespace.
type PinLister interface {
	PinReader
	Allocations(context.Context, api.PinFilter) iter.Seq2[api.Pin, error]
}
