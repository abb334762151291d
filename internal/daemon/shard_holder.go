package daemon

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/holder"
)

// rootHolder returns the node as the tracker uses it. The parts that it calls are built after the tracker.
func (d *Daemon) rootHolder() *holder.Node {
	return &holder.Node{
		Node:        d.node,
		Store:       d.node,
		NewSession:  func() holder.Session { return d.blockSources().NewSession() },
		NoteGarbage: d.noteGarbage,
		Build: func(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64),
			more func(context.Context) error) error {
			return d.shardBuilder().Fetch(ctx, pin, holders, progress, more)
		},
		LoadIndex: func(ctx context.Context, layout string, progress func()) error {
			return d.shardIndex.Load(ctx, layout, progress)
		},
	}
}
