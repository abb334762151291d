package daemon

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/shard/holder"
	"github.com/holdfast-ipfs/holdfast/node"
)

// rootHolder returns the node as the tracker uses it. The parts that it calls are built after the tracker.
func (d *Daemon) rootHolder() *holder.Node {
	return &holder.Node{
		Scratch:     d.scratch,
		Node:        d.node,
		Store:       d.node,
		NewSession:  func() holder.Session { return d.blockSources().NewSession() },
		NoteGarbage: d.noteGarbage,
		Rebuilder:   holder.Rebuilder{Store: d.node, Open: d.decoder.Open, Charge: d.chargeFetch},
		Build: func(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64),
			more func(context.Context) error) error {
			return d.shardBuilder().Fetch(ctx, pin, holders, progress, more)
		},
		LoadIndex: func(ctx context.Context, layout string, progress func()) error {
			return d.shardIndex.Load(ctx, layout, progress)
		},
	}
}

// chargeFetch applies the limits on fetches, which only the embedded node has.
func (d *Daemon) chargeFetch(ctx context.Context, pin api.Pin, received api.Amount, waiting func()) error {
	if embedded, is := d.node.(*node.Node); is {
		return embedded.ChargeShard(ctx, pin, received, waiting)
	}
	return nil
}
