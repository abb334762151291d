package affinity

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"
)

type key struct{}

// With returns the context for a call of Allocate that prefers peers, in their order.
func With(ctx context.Context, peers []peer.ID) context.Context {
	return context.WithValue(ctx, key{}, peers)
}

// Of returns the peers that were given to With, if any.
func Of(ctx context.Context) []peer.ID {
	peers, _ := ctx.Value(key{}).([]peer.ID)
	return peers
}
