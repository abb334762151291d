package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"runtime/debug"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/pbnjay/memory"

	"github.com/holdfast-ipfs/holdfast/adder"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/consensus/libp2ptransport"
	"github.com/holdfast-ipfs/holdfast/internal/adderseam"
	"github.com/holdfast-ipfs/holdfast/internal/content/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/content/upload"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/peering"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/readindex"
	"github.com/holdfast-ipfs/holdfast/internal/replica/capacity"
	"github.com/holdfast-ipfs/holdfast/internal/replica/confirm"
	"github.com/holdfast-ipfs/holdfast/internal/replica/drainwarning"
	"github.com/holdfast-ipfs/holdfast/internal/replica/gc"
	"github.com/holdfast-ipfs/holdfast/internal/replica/tenantfault"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/storage/diskformat"
	"github.com/holdfast-ipfs/holdfast/internal/storage/diskmonitor"
	"github.com/holdfast-ipfs/holdfast/internal/util/logging"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/monitor"
	"github.com/holdfast-ipfs/holdfast/node"
	"github.com/holdfast-ipfs/holdfast/pintracker"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/rpc"
	"github.com/holdfast-ipfs/holdfast/state"
)

func (d *Daemon) openSwarm(g *worker.Group) (err error) {
	if d.opts.Seams.simulated() {
		return nil
	}
	d.gater = swarm.NewGater()
	d.host, err = swarm.Open(swarm.Config{
		Key:         d.opts.Identity.Key,
		Secret:      d.opts.Cluster.Secret,
		Keys:        d.keys,
		Listen:      d.opts.Config.ClusterListen,
		Announce:    d.opts.Config.ClusterAnnounce,
		Connections: d.fds.Cluster,
		Version:     d.opts.Version.Version,
		Gater:       d.gater,
		Traffic:     &d.traffic,
		Urgent:      libp2ptransport.Protocol,
	})
	if err == nil {
		g.AtStop("cluster swarm", d.host.Close)
	}
	return err
}

// openPinset opens the pinset. A corrupt database is moved away and rebuilt from the snapshots and
// the Raft log; if those are insufficient, the log fails at startup and names the fix.
func (d *Daemon) openPinset() (*state.Pinset, error) {
	dir := filepath.Join(d.opts.Dir, "state")
	open := func() (*state.Pinset, error) { return state.OpenKnowing(d.seams.FS, dir, d.seams.CommandVersion) }
	pinset, err := open()
	if !errors.Is(err, state.ErrDamaged) {
		if code := api.CodeOf(err); err != nil && code != api.CodeInvalid && code != api.CodeNoSpace { // with these two codes the pinset itself is intact, so the advice does not apply
			err = fmt.Errorf("%w; if the disk is readable, move %s away to rebuild it from the snapshots and the Raft log; "+
				"if that fails, remove this peer and join again with a new data directory (docs/operations/recovery.md)", err, dir)
		}
		return pinset, err
	}
	kept, problem := state.StartOver(d.seams.FS, dir)
	if problem != nil {
		return nil, errors.Join(err, problem)
	}
	d.logger.Error("the pinset is corrupt and is being rebuilt from the snapshots and the Raft log; check the disk. "+
		"The corrupt copy is kept and can be removed",
		"folder", kept, "error", err)
	d.corruptPinset = kept
	return open()
}

// openLog opens the Raft log, and bootstraps the cluster at the first start of its first peer.
func (d *Daemon) openLog(g *worker.Group) error {
	backend, err := d.seams.Raft(d.trust.IsMember)
	if err != nil {
		return err
	}
	g.AtStop("raft log", backend.Close)
	c := consensus.Config{
		ID:               d.ID(),
		Dir:              filepath.Join(d.opts.Dir, "raft"),
		HeartbeatTimeout: d.opts.Config.HeartbeatTimeout,
		ElectionTimeout:  d.opts.Config.ElectionTimeout,
		Resync:           d.rescue.Resyncing(),
	}
	if d.seams.TuneRaft != nil {
		d.seams.TuneRaft(&c)
	}
	d.log, err = consensus.New(c, consensus.Deps{
		Machine:   stateMachine{measuredPinset{d.state, d.metrics}, d.rescue},
		Transport: backend.Transport,
		Logs:      backend.Logs,
		Stable:    backend.Stable,
		FS:        d.seams.FS,
		Health:    d.health,
		Lead:      d.lead,
		Logger:    logging.ForRaft(d.logger),
	})
	if err != nil || c.Resync {
		return err
	}
	switch hasState, err := d.log.HasState(); {
	case err != nil:
		return fmt.Errorf("read the Raft log: %w", err)
	case !hasState && d.opts.Cluster.Founded:
		return api.Errorf(api.CodeInternal, "the Raft log in %s is missing, and this peer must not bootstrap its cluster a second time. "+
			"Remove it with 'cluster-ctl peers rm' on another peer, move %s away and join again with 'cluster-service join TOKEN'; "+
			"if it was the only peer, create a new cluster from a backup (docs/operations/backup.md)", filepath.Join(d.opts.Dir, "raft"), d.opts.Dir)
	case !hasState && d.opts.Cluster.Founder:
		return d.log.Bootstrap([]peer.ID{d.ID()})
	}
	return nil
}

func (d *Daemon) trackerConfig() pintracker.Config {
	c := pintracker.Config{
		Self:       d.ID(),
		KeepLayout: d.state.Version() == diskformat.FirstClusterVersion,
		Workers:    d.opts.Config.ConcurrentPins,
		Memory:     int64(min(uint64(debug.SetMemoryLimit(-1)), memory.TotalMemory())), // -1 only reads the limit
		PinMost:    uint64(d.opts.Config.PinMost),
		ScrubEvery: cmp.Or(d.opts.Config.ScrubInterval, -1), // -1 disables scheduled scrubs
		ScrubBytes: int(d.opts.Config.ScrubBytes),
	}
	if c.Workers == 0 && d.opts.Config.IPFSNode != "" {
		c.Workers = 32 // the load of an external node cannot be measured
	}
	if d.seams.TuneTracker != nil {
		d.seams.TuneTracker(&c)
	}
	return c
}

func (d *Daemon) openTracker(g *worker.Group) (err error) {
	d.declines = capacity.New(capacity.Deps{
		Self: d.ID(),
		Wall: d.seams.Wall,
		Failed: func() iter.Seq2[api.PinInfo, error] {
			return d.tracker.StatusAll(api.StatusQuery{Filter: api.StatusPinError})
		},
		Status:      func(c cid.Cid) (api.PinInfoShort, bool, error) { return d.tracker.Status(c) },
		Retry:       func(c cid.Cid) (bool, error) { return d.tracker.Recover(c) },
		GiveUp:      func(c cid.Cid, why string) (bool, error) { return d.tracker.GiveUp(c, why) },
		Free:        d.node.Free,
		GCRuns:      d.completedGCs,
		NoteGarbage: d.noteGarbage,
		Decline:     func(ctx context.Context, req api.DeclineRequest) error { return d.cluster.Decline(ctx, req) },
		Size:        func(ctx context.Context, id api.Cid) uint64 { return completeSize(ctx, d.cluster, id) },
	}, d.logger)
	dir := filepath.Join(d.opts.Dir, "tracker")
	orphans, _ := d.node.(pintracker.Strays)  // nil for an external node, whose pins may belong to others
	updater, _ := d.node.(pintracker.Updater) // nil for an external node, which walks the complete DAG
	roots := d.rootHolder()
	d.trackerSeam = d.trackerPeer()
	d.tracker, err = pintracker.New(d.trackerConfig(), d.tracedFetches(pintracker.Deps{
		Source:  d.state,
		Node:    roots,
		Peer:    d.trackerSeam,
		Updater: updater,
		Holders: func(pin api.Pin) []peer.AddrInfo {
			others := d.monitor.ViewOf(func(id peer.ID) bool { return id != d.ID() && pin.AllocatedTo(id) })
			return peering.Holders(others, d.ID(), pin)
		},
		FS:       d.seams.FS,
		Released: d.released,
		Held:     func() int64 { return d.node.Stats().FetchHeld },

		NamespaceLanes: func() bool { return d.state.Version() >= api.IsolationSince },
		MeasureSharded: roots.Measure,
		MayUnpin:       d.checker.MayDelete,
		Needed:         d.gc.Needed,
		Strays:         orphans,
		Current:        d.barrier,
		Dir:            dir,
		Logger:         d.loggerFor("tracker"),
		Wall:           d.seams.Wall,
		Events:         pintracker.Events{Failed: d.declines.Note},
	}))
	if err != nil {
		return fmt.Errorf("%w; if the disk is readable, remove %s: every pin is then checked again", err, dir)
	}
	d.hasher = confirm.NewHasher(d.state, d.tracker, d.node)
	d.tenantFaults = tenantfault.NewCounter(d.state, d.tracker)
	d.alertSources = append(d.alertSources, func() []api.Condition { return d.tenantFaults.Mark(d.tracker.Conditions()) })
	g.AtStop("tracker store", d.tracker.Close)
	if err := d.allowPacks(!d.tracker.OldLayout()); err != nil { // must happen before the node runs
		return err
	}
	g.Start("disk formats", diskformat.Upgrader{Pinset: d.state, Tracker: d.tracker, AllowPacks: d.allowPacks, Logger: d.logger}.Run)
	return nil
}

func (d *Daemon) allowPacks(allow bool) error {
	if d.opts.Seams.simulated() || d.opts.Config.IPFSNode != "" {
		return nil
	}
	return node.AllowPacks(d.opts.Config.Repository(d.opts.Dir), allow)
}

// barrier waits until this peer's pinset has every acknowledged write. Unlike d.cluster.Barrier, it
// can be passed to components that are built before the cluster.
func (d *Daemon) barrier(ctx context.Context) error { return d.cluster.Barrier(ctx) }

func (d *Daemon) openBackups() (err error) {
	c := d.opts.Config
	if c.BackupFolder == "" {
		return nil
	}
	schedule := backup.KeeperConfig{Dir: c.BackupFolder, DataDir: d.opts.Dir, Interval: c.BackupInterval, Keep: c.BackupKeep, CatchUp: d.barrier,
		Closed: d.ClosureToSave}
	d.backups, err = backup.NewKeeper(schedule, d.state, d.seams.FS, d.loggerFor("backup"))
	if err == nil {
		d.backups.Wall = d.now
	}
	return err
}

func (d *Daemon) clusterConfig() cluster.Config {
	c := d.opts.Config
	out := cluster.Config{
		Self:           d.ID(),
		Name:           c.PeerName,
		Version:        d.opts.Version,
		Tags:           c.Tags,
		PinMost:        uint64(c.PinMost),
		Voters:         c.Voters,
		HoldVersion:    c.HoldVersion,
		TrustClock:     c.TrustClock,
		DefaultMin:     c.ReplicationMin,
		DefaultMax:     c.ReplicationMax,
		SpreadBy:       c.SpreadBy,
		Require:        c.Require,
		Avoid:          c.Avoid,
		Recovered:      d.opts.Cluster.Recovered,
		KeepsWanted:    c.IPFSNode == "",
		NoLevels:       c.IPFSNode != "",
		Limits:         repairLimits{d.settings},
		RebalanceAbove: float64(c.RebalanceAbove) / 100,
		AuditRetention: cmp.Or(c.AuditRetention, -1), // the setting 0 means for ever
		Unpins:         cluster.UnpinGuard{Percent: c.UnpinPercent, Free: c.UnpinFree, Window: c.UnpinWindow},
	}
	if d.opts.Cluster.Founder {
		out.ClusterID = d.opts.Cluster.ID
	}
	return out
}

// openMonitor builds the failure detector and the checks that raise local alerts.
func (d *Daemon) openMonitor() {
	var undialable func(peer.ID) bool
	if d.host != nil {
		d.prober = swarm.NewProber(d.host, d.trust, d.probeTargets, d.log)
		d.seams.Refuses, undialable = d.prober.RefusedFor, d.prober.Undialable
	}
	d.monitor = monitor.New(monitor.Config{Self: d.ID()}, monitor.Deps{
		Sender:        reportSender{d.remote, d},
		Leader:        d.log.Leader,
		Refuses:       d.seams.Refuses,
		Undialable:    undialable,
		LeaderChanged: d.log.LeaderChanged,
		Events:        monitor.Events{StateChanged: d.metrics.PeerState},
		Health:        d.health,
		Collect:       d.report,
		Members:       d.members,
		Logger:        d.loggerFor("monitor"),
		Wall:          d.seams.Wall,
	})
	if d.host != nil {
		d.addresses = swarm.NewAddressBook(d.trust, d.host, d.gater, d.remote,
			swarm.Cluster{Members: d.log.Members, Leader: d.log.Leader, View: d.monitor.Lookup, ConnectAll: d.opts.Config.ConnectAll})
		d.alertSources = append(d.alertSources, d.addresses.Conditions)
	}
	d.connectHealth()
	corruption := diskmonitor.Corruption{FS: d.seams.FS, Pinset: d.corruptPinset, Snapshots: d.log.Damaged}
	d.alertSources = append(d.alertSources, d.membership.Conditions, corruption.Conditions, d.access().Conditions, d.settingsDrift)
	if d.opts.Config.IPFSNode == "" { // an isolated external node still gets blocks through the peers
		isolation := &peering.Isolation{Self: d.ID(), WithView: d.monitor.WithView, Reaches: d.node.Reaches, Opened: d.node.Ready()}
		d.alertSources = append(d.alertSources, isolation.Conditions)
	}
	if !d.opts.Seams.simulated() || d.seams.Embedded != nil {
		d.disks = diskmonitor.New(d.opts.Config, d.opts.Dir, d.node, d.opts.reserve, d.health)
		d.alertSources = append(d.alertSources, d.disks.Conditions)
	}
	if d.seams.Embedded != nil {
		d.disks.MeasureOn(d.seams.Embedded.FS)
	}
}

// openCluster builds the cluster and starts serving RPC.
func (d *Daemon) openCluster() (err error) {
	transport, events := &lateTransport{}, rpcEvents(d.metrics)
	d.remote = rpc.NewClient(d.tracedTransport(rpc.Observed(transport, events)))
	d.openMonitor()
	warnings := d.drainWarnings()
	reads := readindex.New(readindex.Deps{Self: d.ID(), Log: d.log, Remote: d.remote, PinsetIndex: d.state.Applied})
	deps := cluster.Deps{
		State:         d.state,
		Log:           d.tracedLog(),
		Membership:    collectingRaft{d.log, d},
		Peers:         monitorWithDefaults{d.monitor, d.settings},
		Tracker:       indexedTracker{d.tracker, d.shardIndex, d.ReadMembers},
		Node:          d.node,
		Remote:        d.openStatusRemote(),
		Health:        d.health.Peers,
		Unresponsive:  d.unresponsive,
		Reads:         reads,
		Operations:    d.remote,
		Key:           d.opts.Identity.Key,
		Addresses:     d.seams.Addresses,
		Logger:        d.loggerFor("cluster"),
		Wall:          d.seams.Wall,
		Term:          func() (uint64, uint64) { stats := d.log.Stats(); return stats.Term, stats.LeaderChanges },
		Conditions:    d.conditions,
		DrainWarnings: warnings.Of,
		CheckLastKeys: d.checkLastKeys,
		Guard:         &d.gc,
		Expedite:      d.log.Expedite,
		Demand:        d.log.Demand,
		Received:      d.receivers.Note,
		LeaderChanged: d.log.LeaderChanged,
	}
	if d.backups != nil {
		deps.Backup = d.backups.Report
	}
	if d.host != nil {
		deps.Connected = d.addresses.Reaches
	}
	if d.cluster, err = cluster.New(d.clusterConfig(), deps); err != nil {
		return err
	}
	d.initGC()
	d.openFollows()
	d.issuer = join.Issuer{Cluster: d.cluster, Pinset: d.state, Self: d.ID(), Info: d.opts.Cluster, Logger: d.logger, Wall: d.now}
	if err := d.openAdder(); err != nil {
		return err
	}
	d.openOperations()
	transport.Transport, err = d.serveRPC(events, warnings, reads)
	return err
}

// serveRPC starts to answer other peers, and returns the transport to them.
func (d *Daemon) serveRPC(events rpc.Events, warnings drainwarning.Checker, reads rpc.Reads) (rpc.Transport, error) {
	addrsOf := func(id peer.ID) api.Member { return swarm.ConnectedAddrs(d.host, d.trust, id) }
	return d.seams.RPC(rpc.Services{
		Cluster: clusterHandler{d.cluster.AsLeader(), d.cluster, addrsOf, d.checkCredential},
		Joiner:  joinHandler{d.cluster, d.monitor.Leaderless, d.access().Strictest, d.checkCredential, d.opts.Config.IPFSNetwork.KuboDefaults},
		Tracker: d.cluster,
		Monitor: d.monitor,
		Node:    nodeHandler{d.cluster, blocktransfer.Server{Store: d.node}, warnings, keyMover{d}, d.node},
		Events:  events,
		Tracing: d.rpcTracing(),
		Follows: d.followLeader,
		Reads:   reads,
		Relay:   relayHandler{d},
		Workers: d.localWorkers,
		Disks:   d.controlDisks,
		Debug:   d.debugFiles,
		Reuse:   d.reuseServer(),

		Receiver:   d.receivers.Of,
		FetchState: d.localFetchState,
		Locate:     d.shardIndex.Coded,
		Operations: d.cluster.Operations(),
	}, d.roleOf)
}

// openAdder builds the adder and the service for resumable uploads. The adder counts the quota that
// unfinished uploads have reserved as used.
func (d *Daemon) openAdder() (err error) {
	if err := d.scratch.Clear(); err != nil {
		return err
	}
	d.unpinned = d.newUnpinned()
	d.adder = d.newAdder(d.cluster)
	d.uploads, err = upload.Open(upload.Deps{
		Self:    d.ID(),
		Members: d.members,
		View:    d.monitor.Lookup,
		Remote:  d.remote,
		FS:      d.seams.FS,
		Dir:     filepath.Join(d.opts.Dir, "uploads"),
		Cluster: d.cluster,
		Pinset:  d.state,
		Adder:   measuredAdder{d.adder, d.metrics},
		Parse:   func(query string) (api.AddParams, error) { return restapi.ParseAddQueryAt(query, d.now()) },
		Wall:    d.now,
		Logger:  d.loggerFor("upload"),

		DiskSpace:      d.simulatedSpace(),
		CheckClock:     d.cluster.CheckClock,
		CredentialTime: d.cluster.CredentialTime,
		AdmitsCreator:  d.admitsCreator,
		Unresponsive:   d.unresponsive,
	})
	return err
}

// newAdder returns an adder that allocates and pins through a cluster. All share the peer's limits.
func (d *Daemon) newAdder(through adderseam.Cluster) *adder.Adder {
	return adder.New(adder.Deps{
		Self:       d.ID(),
		Peer:       adderseam.Peer{Cluster: through, Scratch: d.scratch, Pinset: d.state, Location: d.locationOf, MayEstimate: d.mayEstimate},
		Open:       d.openDestination,
		Probe:      d.probe,
		Lease:      d.node.Lease,
		Block:      d.node.Block,
		LocalBlock: d.node.LocalBlock,
		Peers:      d.blockSources().NewSession,
		Reuse:      d.reusePeers(),
		Operations: d.cluster.Operations(),
		Namespace:  d.state.Namespace,
		Memory:     d.memory,
		Unpinned:   d.unpinned,
		Reserved:   func(ctx context.Context) uint64 { return d.uploads.Reserved(ctx) },
		Logger:     d.loggerFor("adder"),
		Wall:       d.now,
	}, adder.Config{BatchBytes: d.seams.AddBatchBytes})
}

func (d *Daemon) initGC() {
	d.gc.Init(gc.CoordinatorDeps{
		GuardDeps: gc.GuardDeps{
			Pinset:     d.state,
			Tracker:    d.tracker,
			Cluster:    d.cluster,
			Node:       d.node,
			View:       d.monitor.View,
			Collecting: func() bool { return d.cluster.Collecting() > 0 },
			Completed:  d.completedGCs,
			Members:    d.reusePeers(),
			Saved:      gc.HorizonFile{FS: d.seams.FS, Path: filepath.Join(d.opts.Dir, datadir.HorizonFile)},
			Logger:     d.loggerFor("gc"),
		},
		Self:        d.ID(),
		Progress:    d.tracker,
		NeverStored: d.trackerSeam.NeverStored,
		External:    d.opts.Config.IPFSNode != "",
		MayDelete:   d.checker.MayDelete,
		OnKept:      d.noteKept,
		Watch:       d.localNode.KeepOnArrival,
		Wall:        d.seams.Wall,
	})
	d.alertSources = append(d.alertSources, d.gc.Conditions)
}

func (d *Daemon) completedGCs() uint64 {
	stats := d.node.Stats()
	return stats.Collections - stats.CollectionsFailed
}

// noteGarbage tells the node that it has new garbage, so that it runs GC on a full disk although
// nothing was unpinned.
func (d *Daemon) noteGarbage() {
	if d.localNode.Littered != nil {
		d.localNode.Littered()
	}
}
