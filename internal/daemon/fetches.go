package daemon

import (
	"context"
	"time"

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
	return []operation.Binding{ops.SearchBlocks.Bind(func(ctx context.Context, s ops.BlockSearch) (ops.BlockFinding, error) {
		if d.localNode.Search == nil { // with an external node, the caller asks the members itself
			return ops.BlockFinding{}, nil
		}
		holder, denied := d.localNode.Search(ctx, s.Blocks, s.Delay)
		return ops.BlockFinding{Holder: []byte(holder), Denied: denied}, nil
	})}
}

// searchAtLeader implements nodeseam.Cluster.SearchAtLeader. A leader of an earlier release refuses the call.
func (d *Daemon) searchAtLeader(ctx context.Context, wanted []cid.Cid, delay time.Duration) (holder peer.ID, denied bool) {
	search := ops.BlockSearch{Blocks: make([]api.Cid, len(wanted)), Delay: delay}
	for i, c := range wanted {
		search.Blocks[i] = api.NewCid(c)
	}
	found, err := ops.SearchBlocks.Call(caller.Self(ctx), d.cluster.Operations(), search)
	if err != nil {
		return "", false
	}
	return peer.ID(found.Holder), found.Denied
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
