package daemon

import (
	"context"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/apps/follow"
	"github.com/holdfast-ipfs/holdfast/internal/apps/mirror"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/node"
	"github.com/holdfast-ipfs/holdfast/node/remote"
)

// nameNode is a node that can resolve and publish names. The fake node cannot.
type nameNode interface {
	follow.Names
	mirror.Names
	LookupTXT(ctx context.Context, name string) ([]string, error)
}

var _, _ nameNode = (*node.Node)(nil), (*remote.Node)(nil)

// openFollows builds the parts that follow names. The cluster must be open.
func (d *Daemon) openFollows() {
	c := d.opts.Config
	deps := follow.Deps{Cluster: d.cluster, Pinset: d.state, Records: d.records(), Watcher: d.cluster.Watcher(), Wall: d.now, Logger: d.loggerFor("follow")}
	deps.Pinsets, deps.Owns = mirror.NewFollower(d.mirrorDeps()), d.nameDirectory().Has
	if names, ok := d.node.(nameNode); ok {
		deps.Names = names
		if c.IPFSPublic || c.IPFSNode != "" { // a private peer queries only a server that its operator has named
			deps.DNS = names.LookupTXT
		}
	}
	if c.FollowDNSServer != "" {
		deps.DNS = follow.DNSServer(c.FollowDNSServer)
	}
	d.followLeader = follow.NewLeader(deps)
	d.alertSources = append(d.alertSources, d.followLeader.Conditions)
	sites := follow.NewSites(deps, d.sitesConfig())
	d.follows = follow.NewService(deps, sites, func(ctx context.Context, req api.FollowRequest) (api.FollowResult, error) {
		return ops.FollowSteps[req.Op].Call(ctx, d.cluster.Operations(), req)
	})
}

func (d *Daemon) followOperations() (bindings []operation.Binding) {
	for step, op := range ops.FollowSteps {
		bindings = append(bindings, op.Bind(func(ctx context.Context, req api.FollowRequest) (api.FollowResult, error) {
			req.Op, req.By = step, caller.Of(ctx) // what the registry has checked
			return d.followLeader.Do(ctx, req)
		}).WithFallback(d.followOnOlderLeader))
	}
	return bindings
}

// followOnOlderLeader calls Follows.Do. Its response has no log index, so a change needs a read barrier.
func (d *Daemon) followOnOlderLeader(ctx context.Context, leader peer.ID, _ operation.Header, req api.FollowRequest) (api.FollowResult, uint64, error) {
	result, err := d.remote.Follow(ctx, leader, req)
	if err == nil && req.Op != api.FollowOpHealth {
		if err = d.cluster.Barrier(ctx); err != nil {
			err = agreement.Unknown(err)
		}
	}
	return result, 0, err
}
