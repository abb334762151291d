package gateway

import (
	"context"

	"github.com/ipfs/boxo/files"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/path"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// GetBlock charges no memory for decoding a block that is requested by its CID. The gateway converts no
// codecs, so such a block is sent as it is, unless a browser gets a preview.
func (b filteredBackend) GetBlock(ctx context.Context, p path.ImmutablePath) (boxo.ContentPathMetadata, files.File, error) {
	if requestFrom(ctx).browser {
		ctx, _ = dag.MeterReads(ctx, dag.KeepsCopies)
	} else if len(p.Segments()) == 2 {
		ctx, _ = dag.MeterReads(ctx, dag.KeepsNothing)
	}
	return b.BlocksBackend.GetBlock(ctx, p)
}

// meterCAR charges for the index of a CAR. Only one of an entity reads directories as such.
func meterCAR(ctx context.Context, params boxo.CarParams) {
	growth := dag.Growth{Visited: true, NoReadAhead: params.Scope == boxo.DagScopeAll}
	if params.Scope == boxo.DagScopeEntity {
		growth.Entries = dag.KeptEntries
	}
	dag.SetGrowth(ctx, growth)
}
