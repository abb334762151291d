package daemon

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/apps/follow"
	"github.com/holdfast-ipfs/holdfast/internal/apps/mirror"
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

// followLeaderWait is how long a request about a follow waits for a leader.
const followLeaderWait = 10 * time.Second

// openFollows builds the parts that follow names. The cluster must be open.
func (d *Daemon) openFollows() {
	c := d.opts.Config
	deps := follow.Deps{Cluster: d.cluster, Pinset: d.state, Records: d.records(), Wall: d.now, Logger: d.loggerFor("follow")}
	deps.Pinsets = mirror.NewFollower(d.mirrorDeps())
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
	forwarder := agreement.New(agreement.Deps{Self: d.ID(), State: d.state, Log: d.log, Remote: d.remote, LeaderWait: followLeaderWait})
	d.follows = follow.NewService(deps, func(ctx context.Context, req api.FollowRequest) (api.FollowResult, error) {
		return agreement.Ask(ctx, forwarder, req, d.followLeader.Do, d.remote.Follow)
	})
}
