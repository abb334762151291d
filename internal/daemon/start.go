package daemon

import (
	"context"
	"net/netip"
	"path/filepath"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/files"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alertlog"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/peering"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node"
)

// startComponents builds and starts the peer. The caller must stop g, even after an error.
func (d *Daemon) startComponents(ctx context.Context, g *worker.Group) (err error) {
	if err := d.openTracing(g); err != nil {
		return err
	}
	d.setStage("opening the cluster swarm")
	if err := d.openSwarm(g); err != nil {
		return err
	}
	d.seams = d.resolveSeams()
	d.setStage("opening the pinset")
	if d.state, err = d.openPinset(); err != nil {
		return err
	}
	g.AtStop("pinset", d.state.Close)
	d.emptyPinset = d.state.Applied() == 0
	g.Go(worker.Essential("pinset-filter", d.state.Survey))
	d.trust = swarm.NewTrust(d.ID(), d.state, d.opts.Cluster.Seeds, func(id peer.ID) netip.Prefix { return swarm.AddressOf(d.host, id) })
	d.openShardIndex(g)
	if d.node, err = d.seams.Node(func(ctx context.Context, keep func(api.Pin) bool) error { return d.gc.Roots()(ctx, keep) }); err != nil {
		return err
	}
	d.mfsHistory.List = d.localNode.Trees
	d.alertSources = append(d.alertSources, d.node.Conditions, d.mfsHistory.Conditions)
	if err := d.openRescue(); err != nil {
		return err
	}
	d.setStage("opening the Raft log")
	if err := d.openLog(g); err != nil {
		return err
	}
	if err := d.openWebhooks(g); err != nil {
		return err
	}
	d.openChecker()
	d.trust.Follow(d.members)
	if d.gater != nil {
		d.gater.SetTrust(d.trust)
	}
	d.setStage("opening the tracker's store")
	if err := d.openTracker(g); err != nil {
		return err
	}
	if err := d.openBackups(); err != nil {
		return err
	}
	if err := d.openCluster(); err != nil {
		return err
	}
	d.followNetwork(d.loadSettings(ctx) == nil) // load before this peer can lead; followSettings repeats it and reports a failure
	// Kubo keeps the table reachable after it stops, and through the pings the entire peer.
	g.AtStop("peer health", func() error { d.disconnectHealth(); return nil })
	if err = d.startCore(g); err == nil {
		err = d.awaitResync(ctx, g)
	}
	if err != nil {
		return err
	}
	d.startPinsetUsers(g)
	return ctx.Err()
}

// startCore starts the components that must run even while the pinset is being replaced because it
// differs from the cluster's.
func (d *Daemon) startCore(g *worker.Group) error {
	g.Start("node", d.node.Run)
	g.Start("log", d.log.Run)
	if d.host != nil {
		hints, err := swarm.NewHints(d.opts.Config.PeerAddresses, d.host, d.trust, d.logger)
		if err != nil {
			return err
		}
		g.Start("address hints", hints.Run)
		g.Go(worker.Essential("address-book", d.addresses.Run))
		g.Start("reconnection", d.addresses.Reconnect)
		g.Go(worker.Essential("prober", d.prober.Run))
	}
	g.Go(worker.Loop("cluster-secret", d.secrets.Run))
	g.Start("membership lookups", func(ctx context.Context) error { return d.trust.Vouch(ctx, d.remote) })
	g.Go(worker.Essential("monitor", d.monitor.Run))
	if d.opts.Deployment != nil && d.opts.Cluster.Founder {
		g.Go(worker.Essential("deployment-credential", func(ctx context.Context) error { return d.issuer.KeepCredential(ctx, *d.opts.Deployment) }))
	}
	g.Start("cluster", d.cluster.Run)
	if d.opts.Config.IPFSRepo != "" { // only a repository named by ipfs.repo can have pre-existing pins to hand over automatically
		g.Go(worker.Essential("handover", func(ctx context.Context) error { return d.cluster.FollowImports(ctx, d.loggerFor("handover")) }).After(d.node.Ready()))
	}
	updater := peering.Updater{
		Self:       d.ID(),
		Dir:        d.opts.Dir,
		Monitor:    d.monitor,
		Members:    d.members,
		SetPeers:   d.node.Peer,
		Logger:     d.logger,
		ConnectAll: d.opts.Config.ConnectAll,
	}
	if embedded, ok := d.node.(*node.Node); ok { // an external node stays connected to all
		updater.StayConnected, updater.SetIntroduced = embedded.StayConnected, embedded.SetIntroduced
	}
	g.Go(worker.Essential("peering", updater.Run))
	g.Go(worker.Essential("declines", d.declines.Run))
	g.Go(worker.Essential("confirm-copies", d.hasher.Run))
	g.Start("membership", func(ctx context.Context) error { return d.membership.Watch(ctx, d.state) })
	g.Go(worker.Essential("cancel-departure", func(ctx context.Context) error { return d.membership.CancelDeparture(ctx, d.cluster) }))
	others := join.Others{Known: d.trust.Contacts, HasLeader: func() bool { _, ok := d.log.Leader(); return ok }, Standing: d.remote.Standing}
	g.Go(worker.Essential("membership-status", func(ctx context.Context) error { return d.membership.WatchStatus(ctx, d.state, others) }))
	if d.disks != nil {
		g.Go(worker.Essential("disks", d.disks.Run))
		g.Go(worker.Essential("disk-reserve", d.opts.reserve.Run))
	}
	return nil
}

// startPinsetUsers starts the components that act on the pinset.
func (d *Daemon) startPinsetUsers(g *worker.Group) {
	g.Go(worker.Loop("settings", d.followSettings))
	g.Go(worker.Essential("divergence", d.checker.Run))
	if d.backups != nil {
		g.Go(worker.Essential("backups", d.backups.Run))
	}
	var updatesFile, alertsFile string // empty means in memory only
	if !d.opts.Seams.simulated() {
		updatesFile, alertsFile = filepath.Join(d.opts.Dir, datadir.ReplacingFile), filepath.Join(d.opts.Dir, datadir.AlertsFile)
	}
	d.alerts = alertlog.Open(alertsFile, alertlog.Deps{
		Self:    d.ID(),
		Alerts:  d.cluster.Alerts,
		Ongoing: d.Pinset().Ongoing,
		Wall:    d.seams.Wall,
		Logger:  d.loggerFor("alerts"),
	})
	g.Go(worker.Essential("alerts", d.alerts.Run))
	d.startOverview(g)
	d.updates = replace.Open(updatesFile, d.cluster, d.loggerFor("replacing"))
	g.Go(worker.Essential("pin-updates", d.updates.Run))
	mfs := files.Config{Self: d.ID(), Name: d.opts.Config.PeerName, Off: !d.opts.Config.IPFSKeepFiles, History: &d.mfsHistory}
	d.files = files.New(mfs, d.node, d.cluster, d.loggerFor("files"))
	g.Go(worker.Essential("files", d.files.Run).After(d.node.Ready()))
	g.Go(worker.Essential("sites", d.follows.Sites().Run))
	g.Go(worker.Essential("uploads", d.uploads.Run))
	g.Go(d.readCacheSweeper())
	d.startKeyReports(g)
	g.Go(worker.Loop("shard-index", d.shardIndex.Run).After(d.node.Ready()))
	g.Go(worker.Loop("shard-conversions", d.shardBuilder().Run).After(d.node.Ready()))
	g.Start("GC guards", d.gc.Run)
	g.Go(worker.Essential("tracker", d.tracker.Run).After(d.node.Ready()))
	g.Go(worker.Loop("traffic", d.served.outbox.Run))
}
