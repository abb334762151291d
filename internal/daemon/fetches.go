package daemon

import (
	"context"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/node"
)

// receivingNodes implements node.Config.Receivers.
func (d *Daemon) receivingNodes(ctx context.Context, roots []cid.Cid) map[cid.Cid]peer.ID {
	return blocktransfer.ReceiverLookup{Self: d.ID(), Local: &d.receivers, Leader: d.log.Leader,
		Remote: d.remote.Receivers, ViewOf: d.monitor.ViewOf}.Nodes(ctx, roots)
}

func (d *Daemon) fetchOperations() []operation.Binding {
	return []operation.Binding{ops.SearchBlocks.Bind(func(ctx context.Context, search ops.BlockSearch) (ops.BlockFinding, error) {
		if d.localNode.Search == nil { // with an external node, the caller asks the members itself
			return ops.BlockFinding{}, nil
		}
		return d.localNode.Search(ctx, search)
	})}
}

// searchAtLeader implements nodeseam.Cluster.SearchAtLeader. A leader of an earlier release answers unsupported.
func (d *Daemon) searchAtLeader(ctx context.Context, search ops.BlockSearch) (ops.BlockFinding, error) {
	return ops.SearchBlocks.Call(caller.Self(ctx), d.cluster.Operations(), search)
}

// fetchStates returns node.Config.FetchStateOf.
func fetchStates(sources func() blocktransfer.Peers) func(context.Context, peer.ID, api.FetchQuery) (api.FetchState, error) {
	return func(ctx context.Context, node peer.ID, of api.FetchQuery) (api.FetchState, error) {
		return sources().StateOfNode(ctx, node, of)
	}
}

// localFetchState answers other peers. An external node does not report where its blocks come from,
// so nobody waits for it.
func (d *Daemon) localFetchState(ctx context.Context, of api.FetchQuery) (api.FetchState, error) {
	if embedded, is := d.node.(*node.Node); is {
		return embedded.FetchState(ctx, of)
	}
	return api.FetchState{}, nil
}
