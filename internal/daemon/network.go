package daemon

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// followNetwork gives the node its bootstrap list and routers. If the pinset may lack the cluster's, it holds back
// the defaults: members share the outside nodes that they meet, so one peer would link them all to the public DHT.
func (d *Daemon) followNetwork(settingsLoaded bool) {
	if d.opts.Config.IPFSPublic && d.localNode.SetNetwork != nil {
		_, listed, _ := d.state.Member(d.ID())
		founding := d.opts.Cluster.Founder && !d.opts.Cluster.Founded
		d.networkHeld = !settingsLoaded || d.rescue.Pending() || !listed && !founding
	}
	if d.networkHeld {
		d.settings.HoldNetwork(true)
		d.logger.Info("this peer is public, but uses no default bootstrap node or router until it has caught up with a leader")
	} else {
		d.logPublic()
	}
	d.settings.FollowNetwork(d.localNode.SetNetwork)
}

// confirmNetwork tries to end the hold of followNetwork now, and goes on trying in g.
func (d *Daemon) confirmNetwork(ctx context.Context, g *worker.Group) {
	if d.networkHeld && !d.releaseNetwork(ctx) {
		g.Start("network settings", d.awaitNetwork)
	}
}

// releaseNetwork ends the hold of followNetwork if it can load the latest settings, and reports whether it did.
func (d *Daemon) releaseNetwork(ctx context.Context) bool {
	if !d.caughtUp(ctx) || d.loadSettings(ctx) != nil { // followSettings reports a failure
		return false
	}
	d.logPublic()
	d.settings.HoldNetwork(false)
	return true
}

// awaitNetwork repeats releaseNetwork until it succeeds.
func (d *Daemon) awaitNetwork(ctx context.Context) error {
	for released := false; !released && backoff.Sleep(ctx, catchUpPoll); {
		released = d.releaseNetwork(ctx)
	}
	<-ctx.Done()
	return nil
}
