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

type estimateKey struct{}

// WithEstimate returns the context for a call of Allocate that a follower may answer from its own view of the peers.
func WithEstimate(ctx context.Context) context.Context {
	return context.WithValue(ctx, estimateKey{}, true)
}

// MayEstimate reports whether ctx comes from WithEstimate.
func MayEstimate(ctx context.Context) bool { return ctx.Value(estimateKey{}) != nil }
