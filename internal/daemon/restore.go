package daemon

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/follow"
	"github.com/holdfast-ipfs/holdfast/internal/apps/naming"
	"github.com/holdfast-ipfs/holdfast/internal/archive/receiver"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/denyrules"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/settings"
	"github.com/holdfast-ipfs/holdfast/internal/replica/affinity"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Closure implements admin.Peer.
func (d *Daemon) Closure() managed.Closure { return d.access().Closure(d.sharesUsers()) }

// ClosureToSave implements admin.Peer.
func (d *Daemon) ClosureToSave() managed.Closure { return d.access().ClosureToSave(d.sharesUsers()) }

func (d *Daemon) sharesUsers() bool {
	_, shared := d.settings.Combined().FromCluster(settings.UsersKey)
	return shared
}

// restoreOperations returns the operations that restore a content backup. The adder and the owned names must be open.
func (d *Daemon) restoreOperations() []operation.Binding {
	c, follows := d.opts.Config, follow.Kind
	follows.Restore = nil // an existing follow stays: with its saved settings, it might unpin versions
	r := receiver.Receiver{
		Cluster: d.cluster, Pinset: d.state, Adder: d.adder, Denies: denyrules.NewChecker(d.state).Denies,
		Importer: admin.Importer{Cluster: d.cluster, Pinset: d.state, Kinds: append(records.Restorers{follows}, RecordKinds()...),
			Closure: d.Closure},
		Peers: d.reusePeers(), LocalBlock: d.node.LocalBlock,
		NewSession: func() contract.Reading { return d.blockSources().NewSession() },
		Place: func(ctx context.Context, placement ops.RestorePlacement) (api.Placement, error) {
			return ops.PlaceRestored.Call(ctx, d.cluster.Operations(), placement)
		},
		PlaceShard: func(ctx context.Context, request ops.PlaceShardRequest) (ops.ShardPlacement, error) {
			return ops.PlaceShard.Call(caller.Self(ctx), d.cluster.Operations(), request)
		},
		Public: c.IPFSPublic || c.IPFSNode != "" || len(c.IPFSAdmit) > 0,
		RestoreRecord: func(ctx context.Context, saved state.Record, secret state.Secret, standby bool) (bool, error) {
			if saved.Kind == naming.KindName && standby {
				return d.naming.leader.RestoreOnStandby(ctx, saved, secret)
			}
			if saved.Kind == naming.KindName {
				return d.naming.leader.Restore(ctx, saved, secret)
			}
			return d.records().RestoreWithSecret(ctx, saved, secret)
		},
	}
	return append(r.Bindings(), ops.PlaceRestored.Bind(func(ctx context.Context, placement ops.RestorePlacement) (api.Placement, error) {
		return d.cluster.AsLeader().Allocate(affinity.With(ctx, placement.Affinity), "", placement.PinOptions())
	}))
}
