package adder

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

// lease protects from GC the blocks that are written to this peer with the returned context.
func (a *Adder) lease(ctx context.Context) (_ context.Context, release func(), err error) {
	ctx = writeowner.With(ctx, "an add in namespace "+api.CallerOf(ctx).In())
	release, err = a.deps.Lease(ctx)
	return ctx, release, err
}
