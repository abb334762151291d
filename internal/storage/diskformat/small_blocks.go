package diskformat

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

type pinsetKey struct{}

// With returns a context for Node.Run that makes the node follow the cluster version of pinset.
func With(ctx context.Context, pinset Pinset) context.Context {
	return context.WithValue(ctx, pinsetKey{}, pinset)
}

// PacksSmallBlocks returns a function that reports whether small blocks may be stored in packs. Earlier
// releases read those but cannot replace a corrupt one, so that waits until a rollback is ruled out.
// It returns nil for a node without a cluster.
func PacksSmallBlocks(ctx context.Context) func() bool {
	pinset, follows := ctx.Value(pinsetKey{}).(Pinset)
	if !follows {
		return nil
	}
	return func() bool { return pinset.Version() >= api.PromisesSince }
}
