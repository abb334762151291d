package daemon

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/naming"
	"github.com/holdfast-ipfs/holdfast/internal/content/names"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// optionalNames are the owned names, for features that use other keys in a cluster of an earlier version.
type optionalNames struct {
	naming.Service
	d *Daemon
}

func (d *Daemon) optionalNames() optionalNames { return optionalNames{d.ownedNames(), d} }

// Enabled implements ipfsproxy.Names and names.Owned. It never waits for an election.
func (n optionalNames) Enabled(ctx context.Context) bool {
	hasLeader := n.d.cluster.Refresh(ctx)
	return n.d.state.Version() >= api.AdministrationSince || hasLeader && ops.CreateOwnedName.Available(ctx, n.d.cluster.Operations()) == nil
}

// keyMover moves the keys of this peer's IPFS node to the cluster.
type keyMover struct{ d *Daemon }

func (m keyMover) AdoptName(ctx context.Context, request api.NameAdoption) (api.OwnedName, error) {
	keystore, embedded := m.d.node.(names.Keystore)
	if !embedded {
		return api.OwnedName{}, api.Errorf(api.CodeUnsupported, "the peer cannot read the keys of an external IPFS node; "+
			"run 'ipfs key export' there, then 'cluster-ctl name import', then 'ipfs key rm' there")
	}
	return names.Adopt(ctx, keystore, m.d.optionalNames(), request)
}

// keyOperations binds the operations that replace keys of earlier releases with owned names.
func (d *Daemon) keyOperations() []operation.Binding {
	return []operation.Binding{
		ops.Rekey.Bind(operation.NoRequest(d.publisher().Rekey)),
		ops.AdoptName.Bind(func(ctx context.Context, request api.NameAdoption) (api.OwnedName, error) {
			if err := ops.ImportOwnedName.Available(ctx, d.cluster.Operations()); err != nil {
				return api.OwnedName{}, err
			}
			switch {
			case request.Peer == d.ID():
				return keyMover{d}.AdoptName(ctx, request)
			case d.roleOf(request.Peer) == rpc.Stranger:
				return api.OwnedName{}, api.Errorf(api.CodeNotFound, "%s is not a peer of this cluster; 'cluster-ctl peers ls' lists them", request.Peer)
			}
			return d.remote.AdoptName(ctx, request, caller.Of(ctx))
		}),
	}
}
