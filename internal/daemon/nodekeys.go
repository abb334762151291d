package daemon

import (
	"context"
	"math"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/naming"
	"github.com/holdfast-ipfs/holdfast/internal/content/names"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/drainwarning"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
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

// keyedNode is a node whose IPNS keys leave the cluster with its peer.
type keyedNode interface {
	NodeKeys(ctx context.Context, limit int) ([]api.NodeKey, error)
}

// NodeKeys implements rpc.KeyLister.
func (m keyMover) NodeKeys(ctx context.Context) ([]api.NodeKey, error) {
	if node, embedded := m.d.node.(keyedNode); embedded {
		return node.NodeKeys(ctx, math.MaxInt)
	}
	return nil, nil
}

// checkLastKeys fails if a key would be lost with a peer.
func (d *Daemon) checkLastKeys(ctx context.Context, id peer.ID) error {
	ask := func(ctx context.Context, of peer.ID) ([]api.NodeKey, error) {
		if of == d.ID() {
			return keyMover{d}.NodeKeys(ctx)
		}
		return d.remote.NodeKeys(ctx, of)
	}
	return drainwarning.LastKeys{Ask: ask, Owned: d.nameDirectory().HasKey, View: d.monitor.View}.Check(ctx, id)
}

const (
	maxReportedKeys = 20
	nodeKeysPoll    = 2 * time.Second
)

// startKeyReports reads the keys for this peer's reports, which must not wait for a disk.
func (d *Daemon) startKeyReports(g *worker.Group) {
	if node, embedded := d.node.(keyedNode); embedded {
		g.Go(worker.Periodic("node-keys", nodeKeysPoll, func(ctx context.Context) error {
			keys, err := node.NodeKeys(ctx, maxReportedKeys)
			if err == nil {
				d.naming.nodeKeys.Store(&keys)
			}
			return err
		}).After(d.node.Ready()))
	}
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
