package daemon

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/workers"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

func (d *Daemon) workerOperations() []operation.Binding {
	lister := workers.Lister{Self: d.ID(), Members: d.members, Local: d.localWorkers, Remote: d.remote.Workers,
		NameOf: func(id peer.ID) string {
			member, _, _ := d.state.Member(id) // without a name, the ID is shown
			return member.Name
		}}
	return []operation.Binding{ops.Workers.Bind(func(ctx context.Context, req ops.WorkersRequest) ([]api.PeerWorkers, error) {
		if req.Local {
			req.Peer = d.ID()
		}
		if req.Peer == "" {
			return lister.All(ctx), nil
		}
		one, err := lister.One(ctx, req.Peer)
		return []api.PeerWorkers{one}, err
	})}
}

func (d *Daemon) localWorkers() api.PeerWorkers {
	return api.PeerWorkers{Peer: d.ID(), PeerName: d.opts.Config.PeerName, Workers: d.workers.List(), Time: d.seams.Wall().UTC()}
}
