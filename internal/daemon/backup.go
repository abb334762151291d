package daemon

import (
	"context"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive/source"
)

// backupSource returns what a content backup reads from this peer. The cluster must be open.
func (d *Daemon) backupSource() source.Source {
	return source.Source{Pinset: d.state, CatchUp: d.barrier, LocalBlock: d.node.LocalBlock, Wall: d.now,
		Closed: d.ClosureToSave,
		Gather: func(ctx context.Context, wanted []cid.Cid, pins []api.Cid, deliver func(blocks.Block) bool) bool {
			return d.blockSources().Gather(ctx, wanted, pins, deliver)
		}}
}
