package daemon

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/peering"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/shard/build"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/node"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/remote"
)

// streamingNode reads blocks from anywhere without storing them.
type streamingNode interface {
	Stream(ctx context.Context, pin api.Pin, holders []peer.AddrInfo) contract.Reading
}

var _, _ streamingNode = (*node.Node)(nil), (*remote.Node)(nil)

// shardBuilder needs the cluster and the adder to be open.
func (d *Daemon) shardBuilder() *build.Builder {
	stream := func(context.Context, api.Pin, []peer.AddrInfo) contract.Reading { return d.blockSources().NewSession() }
	if n, ok := d.node.(streamingNode); ok {
		stream = n.Stream
	}
	return &build.Builder{
		Self:   d.ID(),
		Pinset: d.state,
		Index:  d.shardIndex,
		Live: func() []peer.ID {
			live, _ := blocktransfer.Candidates("", d.members(), d.monitor.View())
			return live
		},
		Sources: func(pin api.Pin) []peer.AddrInfo { return peering.Holders(d.monitor.View(), d.ID(), pin) },
		Stream:  stream,
		Store:   d.adder.StoreShards,
		Verify:  d.verifyStripe,
		Report: func(ctx context.Context, report ops.BuildReport) error {
			_, err := ops.ReportBuild.Call(caller.Self(ctx), d.cluster.Operations(), report)
			return err
		},
		Ask:     statusquery.Over(d.cluster),
		Memory:  d.memory,
		Scratch: d.scratch,
		Logger:  d.loggerFor("shards"),
	}
}
