package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"runtime/debug"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/pbnjay/memory"

	"github.com/holdfast-ipfs/holdfast/adder"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/cluster/files"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/alertlog"
	"github.com/holdfast-ipfs/holdfast/internal/backup"
	"github.com/holdfast-ipfs/holdfast/internal/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/capacity"
	"github.com/holdfast-ipfs/holdfast/internal/divergence"
	"github.com/holdfast-ipfs/holdfast/internal/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/httpx/spool"
	"github.com/holdfast-ipfs/holdfast/internal/join"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/internal/pinupdate"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/storage/reserve"
	"github.com/holdfast-ipfs/holdfast/internal/telemetry"
	"github.com/holdfast-ipfs/holdfast/monitor"
	"github.com/holdfast-ipfs/holdfast/pintracker"
	"github.com/holdfast-ipfs/holdfast/rpc"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Options configure a peer.
type Options struct {
	datadir.Folder // the data directory, which must exist
	Config         config.Config
	// Deployment, if set, is the secret with which the bootstrap peer's cluster admits new peers.
	Deployment *join.Secret
	Version    api.Version
	Logger     *slog.Logger   // nil disables logging
	LogLevel   *slog.LevelVar // the level of Logger, if it can be reloaded
	Peers      int            // peers that share this process's file descriptors; 0 means 1
	Seams      Seams

	reserve *reserve.Reserve // nil in simulation
}

// Daemon is one peer.
type Daemon struct {
	opts       Options
	logger     *slog.Logger
	ready      chan struct{}
	stage      atomic.Pointer[string] // current startup stage
	membership *join.Membership
	settings   *Settings
	metrics    *telemetry.Metrics
	parts      // complete once ready is closed
}

// parts are the packages that make a peer, plugged together.
type parts struct {
	seams         Seams
	host          host.Host // nil in simulation
	state         *state.Pinset
	log           *consensus.Log
	tracker       *pintracker.Tracker
	declines      *capacity.Declines
	monitor       *monitor.Monitor
	cluster       *cluster.Cluster
	node          Node
	remote        *rpc.Client
	adder         *adder.Adder
	backups       *backup.Keeper // nil: no backups by the clock
	updates       *pinupdate.List
	rescue        *divergence.Rescue
	checker       *divergence.Checker
	files         *files.Keeper
	guards        guards
	alerts        *alertlog.History
	trust         *swarm.Trust
	gater         *swarm.Guests    // nil in simulation
	prober        *swarm.Vacancies // nil in simulation
	traffic       swarm.Traffic    // of the cluster swarm
	disks         *Monitor         // nil in simulation
	rest          *httpserver.Front
	proxy         *httpserver.Front
	pinsvc        *httpserver.Front
	gateway       *httpserver.Front
	spools        *spool.Store // of answers that wait; nil in simulation
	descriptors   Budget
	clusterCfg    cluster.Config
	issuer        join.Issuer
	corruptPinset string // directory that keeps a corrupt pinset, if any
	// alertSources are the parts that know by themselves what is wrong with them; it is
	// complete before the use cases run.
	alertSources []func() []api.Condition
}

// New validates opts and returns a peer; Run starts it.
func New(opts Options) (*Daemon, error) {
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	if err := errors.Join(opts.Config.Validate()...); err != nil {
		return nil, err
	}
	if opts.Identity.ID == "" {
		return nil, errors.New("the peer has no identity; create one with 'cluster-service init'")
	}
	logger := opts.Logger.With("peer", opts.Config.PeerName)
	if !opts.Seams.simulated() {
		opts.reserve = reserve.New(filepath.Join(opts.Dir, datadir.ReserveFile), opts.aside(), logger)
	}
	return &Daemon{opts: opts, logger: logger, ready: make(chan struct{}), metrics: telemetry.New(),
		membership: join.NewMembership(opts.Folder, !opts.Seams.simulated(), logger),
		settings:   &Settings{level: opts.LogLevel, current: opts.Config, secret: opts.Cluster.Secret, logger: logger}}, nil
}

// Ready is closed once the peer serves requests.
func (d *Daemon) Ready() <-chan struct{} { return d.ready }

// ID returns the peer's ID in the cluster.
func (d *Daemon) ID() peer.ID { return d.opts.Identity.ID }

// Run runs the peer until ctx is done and all components have stopped. The HTTP listeners open
// first and answer 503 until the peer is ready; they also close first. Only ctx, a failed disk or
// inconsistent state ends Run (INV-ALIVE).
func (d *Daemon) Run(ctx context.Context) (err error) {
	if !d.opts.Seams.simulated() {
		unlock, locked := datadir.Await(ctx, d.opts.Dir, d.logger)
		if locked != nil {
			return locked
		}
		defer func() { err = errors.Join(err, unlock()) }()
		d.opts.setAside(d.logger) // the disk may have been full for long
		recordExit(d.opts.Dir, nil, d.logger)
		defer func() { recordExit(d.opts.Dir, err, d.logger) }()
	}
	if d.descriptors, err = d.opts.shareDescriptors(); err != nil {
		return err
	}
	listeners := newGroup(d.logger)
	if err := d.openListeners(listeners); err != nil {
		return err
	}
	components := newGroup(d.logger)
	err = d.startParts(ctx, components)
	if err == nil {
		err = d.serve(ctx, listeners, components)
	}
	return errors.Join(err, listeners.stop(), components.stop())
}

// recordExit stores why the peer stopped, so that later commands can report it.
func recordExit(dir string, why error, logger *slog.Logger) {
	if err := datadir.NoteEnd(dir, why); err != nil {
		logger.Warn("cannot record the peer's exit reason in the data directory", "err", err)
	}
}

// startParts builds the peer from the disk upwards and starts its parts; what
// was started stands in s, also when it returns an error.
func (d *Daemon) startParts(ctx context.Context, s *group) error {
	d.setStage("the cluster swarm opens")
	if !d.opts.Seams.simulated() {
		d.gater = swarm.NewGuests()
		h, err := swarm.Open(swarm.Config{Key: d.opts.Identity.Key, Secret: d.opts.Cluster.Secret, Listen: d.opts.Config.ClusterListen, Announce: d.opts.Config.ClusterAnnounce,
			Connections: d.descriptors.Cluster, Version: d.opts.Version.Version, Guests: d.gater, Traffic: &d.traffic})
		if err != nil {
			return err
		}
		d.host = h
		s.atStop("cluster swarm", h.Close)
	}
	collects := collecting{d}
	d.seams = d.opts.realSeams(d.host, d.descriptors.IPFS, func() blocktransfer.Lenders { return lenders(d) }, collects)
	var err error
	d.setStage("the pinset opens")
	if d.state, err = d.openPinset(); err != nil {
		return err
	}
	s.atStop("pinset", d.state.Close)
	s.start("pinset survey", d.state.Survey)
	d.trust = swarm.NewTrust(d.ID(), d.state, d.opts.Cluster.Seeds, func(id peer.ID) netip.Prefix { return swarm.AddressOf(d.host, id) })
	if d.node, err = d.seams.Node(collects.wanted); err != nil {
		return err
	}
	d.alertSources = append(d.alertSources, d.node.Conditions)
	if err := d.openRescue(); err != nil {
		return err
	}
	d.setStage("the raft log opens")
	if err := d.openLog(s); err != nil {
		return err
	}
	d.openChecker()
	d.trust.Follow(func() []peer.ID { return memberIDs(d.log.Members()) })
	if d.gater != nil {
		d.gater.Trust(d.trust)
	}
	d.setStage("the tracker's store opens")
	if err := d.openTracker(s); err != nil {
		return err
	}
	catchUp := func(ctx context.Context) error { return d.cluster.Barrier(ctx) } // the cluster is opened below
	if d.backups, err = openBackups(d.opts, d.seams.FS, d.state, catchUp, d.logger); err != nil {
		return err
	}
	if err := d.openCluster(); err != nil {
		return err
	}
	return errors.Join(d.run(ctx, s), ctx.Err())
}

// run starts what is open.
func (d *Daemon) run(ctx context.Context, s *group) error {
	s.start("node", d.node.Run)
	s.start("log", d.log.Run)
	if d.host != nil {
		hints, err := swarm.NewHints(d.opts.Config.PeerAddresses, d.host, d.trust, d.opts.Cluster.Secret, d.logger)
		if err != nil {
			return err
		}
		s.start("told addresses", hints.Run)
		s.start("address book", swarm.NewAddressBook(d.trust, d.host, d.remote).Run)
		s.start("vacancies", d.prober.Run)
	}
	s.start("vouching", func(ctx context.Context) error { return d.trust.Vouch(ctx, d.remote) })
	s.start("monitor", d.monitor.Run)
	if d.opts.Deployment != nil && d.opts.Cluster.Founder {
		s.start("deployment credential", func(ctx context.Context) error { return d.issuer.KeepCredential(ctx, *d.opts.Deployment) })
	}
	s.start("cluster", d.cluster.Run)
	s.start("handover", d.followImports)
	s.start("peering", d.keepPeering)
	s.start("declines", d.declines.Run)
	s.start("membership", func(ctx context.Context) error { return d.membership.Watch(ctx, d.state) })
	s.start("return", func(ctx context.Context) error { return d.membership.Return(ctx, d.cluster) })
	others := join.Others{Known: d.trust.Known, Led: func() bool { _, led := d.log.Leader(); return led }, Standing: d.remote.Standing}
	s.start("standing", func(ctx context.Context) error { return d.membership.WatchStanding(ctx, d.state, others) })
	if d.disks != nil {
		s.start("disks", d.disks.Run)
		s.start("reserve", d.opts.reserve.Run)
	}
	if err := d.awaitResync(ctx, s); err != nil {
		return err
	}
	s.start("replicas", d.checker.Run)
	if d.backups != nil {
		s.start("backups", d.backups.Run)
	}
	waiting, alerts := "", "" // empty paths mean in memory only
	if !d.opts.Seams.simulated() {
		waiting, alerts = filepath.Join(d.opts.Dir, datadir.ReplacingFile), filepath.Join(d.opts.Dir, datadir.AlertsFile)
	}
	d.alerts = alertlog.Open(alerts, alertlog.Deps{Self: d.ID(), Alerts: d.cluster.Alerts, Opened: d.node.Ready(), Wall: d.seams.Wall, Logger: d.logger.With("part", "alerts")})
	s.start("alerts", d.alerts.Run)
	d.updates = pinupdate.Open(waiting, d.cluster, d.logger.With("part", "replacing"))
	s.start("replacing", d.updates.Run)
	d.files = files.New(files.Config{Self: d.ID(), Name: d.opts.Config.PeerName, Off: !d.opts.Config.IPFSKeepFiles}, d.node, d.cluster, d.logger.With("part", "files"))
	s.start("files", func(ctx context.Context) error { return runWhen(ctx, d.node.Ready(), d.files.Run) })
	s.start("GC guards", d.guards.run)
	s.start("tracker", func(ctx context.Context) error { return runWhen(ctx, d.node.Ready(), d.tracker.Run) })
	return nil
}

// runWhen calls run once ready is closed.
func runWhen(ctx context.Context, ready <-chan struct{}, run func(context.Context) error) error {
	select {
	case <-ready:
		return run(ctx)
	case <-ctx.Done():
		return nil
	}
}

// openLog opens the raft log, and founds the cluster if this peer may.
func (d *Daemon) openLog(s *group) error {
	a, err := d.seams.Agreement(d.trust.IsMember)
	if err != nil {
		return err
	}
	s.atStop("raft log", a.Close)
	c := d.opts.Config
	pace := consensus.Config{ID: d.ID(), Dir: filepath.Join(d.opts.Dir, "raft"),
		HeartbeatTimeout: c.HeartbeatTimeout, ElectionTimeout: c.ElectionTimeout, Resync: d.rescue.Resyncing()}
	if d.seams.Pace != nil {
		d.seams.Pace(&pace)
	}
	d.log, err = consensus.New(pace, consensus.Deps{Machine: stateMachine{measuredPinset{d.state, d.metrics}, d.rescue}, Transport: a.Transport, Logs: a.Logs, Stable: a.Stable, FS: d.seams.FS,
		Lead: func(ctx context.Context) { d.cluster.Lead(ctx) }, Logger: ForRaft(d.logger)})
	if err != nil || pace.Resync {
		return err
	}
	has, err := d.log.HasState()
	if err != nil {
		return fmt.Errorf("read the raft log: %w", err)
	}
	if !has && d.opts.Cluster.Founded {
		return api.Errorf(api.CodeInternal, "the raft log in %s is gone: this peer began its cluster, has run in it, and must not begin it a second time. "+
			"Remove it with 'cluster-ctl peers rm' on another peer, move %s away and join again with 'cluster-service join TOKEN'; "+
			"if it was alone, begin a new cluster from a backup (docs/operations/backup.md)", filepath.Join(d.opts.Dir, "raft"), d.opts.Dir)
	}
	if !has && d.opts.Cluster.Founder {
		return d.log.Bootstrap([]peer.ID{d.ID()})
	}
	return nil
}

func (d *Daemon) openTracker(s *group) error {
	d.declines = newDeclines(d)
	limit := min(uint64(debug.SetMemoryLimit(-1)), memory.TotalMemory()) // of the process; this sets nothing
	c := pintracker.Config{Self: d.ID(), KeepLayout: d.keepsFormats(), Workers: d.opts.Config.ConcurrentPins, Memory: int64(limit), PinMost: uint64(d.opts.Config.PinMost), ScrubEvery: d.opts.Config.ScrubInterval, ScrubBytes: int(d.opts.Config.ScrubBytes)}
	if c.Workers == 0 && d.opts.Config.IPFSNode != "" {
		c.Workers = 32 // how much such a node has to do nobody knows
	}
	if c.ScrubEvery == 0 {
		c.ScrubEvery = -1 // by itself never
	}
	if d.seams.TrackerPace != nil {
		d.seams.TrackerPace(&c)
	}
	strays, _ := d.node.(pintracker.Strays)   // in a node that runs elsewhere pins may be anybody's, and are not looked for
	updater, _ := d.node.(pintracker.Updater) // one that runs elsewhere looks at all of it
	var err error
	d.tracker, err = pintracker.New(c,
		pintracker.Deps{Source: d.state, Node: d.node, Updater: updater, Holders: func(pin api.Pin) []peer.AddrInfo { return Holders(d.monitor.ViewOf(pin.AllocatedTo), d.ID(), pin) }, FS: d.seams.FS,
			Released: func(ctx context.Context, pin api.Pin) bool { return d.cluster.Released(ctx, pin) },
			Held:     func() int64 { return d.node.Stats().FetchHeld },
			MayUnpin: d.checker.MayDelete,
			Needed:   collecting{d}.needed,
			Strays:   strays, Current: func(ctx context.Context) error { return d.cluster.Barrier(ctx) },
			Dir: filepath.Join(d.opts.Dir, "tracker"), Logger: d.logger.With("part", "tracker"), Wall: d.seams.Wall,
			Events: pintracker.Events{Failed: d.declines.Note}})
	if err != nil {
		return fmt.Errorf("%w; if the disk can be read, remove %s: every pin is then looked at anew", err, filepath.Join(d.opts.Dir, "tracker"))
	}
	d.alertSources = append(d.alertSources, d.tracker.Conditions)
	s.atStop("tracker store", d.tracker.Close)
	if err := d.applyBlockFormat(); err != nil {
		return err
	}
	s.start("disk formats", d.upgradeFormats)
	return nil
}

func (d *Daemon) openCluster() error {
	c := d.opts.Config
	var err error
	d.clusterCfg = cluster.Config{Self: d.ID(), Name: c.PeerName, Version: d.opts.Version, Tags: c.Tags, PinMost: uint64(c.PinMost), Voters: c.Voters, HoldVersion: c.HoldVersion,
		DefaultMin: c.ReplicationMin, DefaultMax: c.ReplicationMax, SpreadBy: c.SpreadBy, Require: c.Require, Avoid: c.Avoid, Recovered: d.opts.Cluster.Recovered, KeepsWanted: c.IPFSNode == "", NoLevels: c.IPFSNode != "", BelowMinGrace: c.BelowMinGrace, BelowMaxGrace: c.BelowMaxGrace, RepairRate: c.RepairRate, RepairBytes: uint64(c.RepairBytes), RebalanceAbove: float64(c.RebalanceAbove) / 100,
		Unpins: cluster.UnpinGuard{Percent: c.UnpinPercent, Free: c.UnpinFree, Window: c.UnpinWindow}}
	if d.opts.Cluster.Founder {
		d.clusterCfg.ClusterID = d.opts.Cluster.ID
	}
	services := rpc.Services{Node: ownNode{d}, Events: rpcEvents(d.metrics)}
	remote := &lateTransport{}
	d.remote = rpc.NewClient(rpc.Observed(remote, services.Events))
	if d.host != nil {
		d.prober = swarm.NewVacancies(d.host, d.trust, d.opts.Cluster.Secret, func() []peer.ID { return probeTargets(d.ID(), d.log) })
		d.seams.Refuses = d.prober.Of
	}
	d.monitor = monitor.New(monitor.Config{Self: d.ID()}, monitor.Deps{Sender: d.remote, Leader: d.log.Leader, Refuses: d.seams.Refuses, Events: monitor.Events{StateChanged: d.metrics.PeerState},
		Collect: d.report,
		Members: func() []peer.ID { return memberIDs(d.log.Members()) }, Logger: d.logger.With("part", "monitor"), Wall: d.seams.Wall})
	deps := cluster.Deps{State: d.state, Log: d.log, Membership: d.log, Peers: d.monitor,
		Tracker: d.tracker, Node: d.node, Remote: d.remote, Key: d.opts.Identity.Key, Addresses: d.seams.Addresses, Logger: d.logger.With("part", "cluster"), Wall: d.seams.Wall}
	deps.Term = func() (uint64, uint64) { stats := d.log.Stats(); return stats.Term, stats.LeaderChanges }
	if d.backups != nil {
		deps.Backup = d.backups.Report
	}
	deps.Conditions, deps.DrainWarnings = d.conditions, d.drainWarnings
	deps.Guard = collecting{d}
	d.alertSources = append(d.alertSources, d.membership.Conditions, Corruption{d.seams.FS, d.corruptPinset, d.log.Damaged}.Conditions)
	if d.opts.Config.IPFSNode == "" { // another one gets through the peers what it does not reach
		d.alertSources = append(d.alertSources, (&Isolation{Self: d.ID(), View: d.monitor.View, Reaches: d.node.Reaches, Opened: d.node.Ready()}).Conditions)
	}
	if !d.opts.Seams.simulated() {
		d.disks = newDisks(d.opts, d.node)
		d.alertSources = append(d.alertSources, d.disks.Conditions)
	}
	if d.host != nil {
		deps.Connected = func(id peer.ID) bool { return d.host.Network().Connectedness(id) == network.Connected }
	}
	d.cluster, err = cluster.New(d.clusterCfg, deps)
	if err != nil {
		return err
	}
	d.openGuards()
	services.Cluster, services.Tracker, services.Monitor = clusterHandler{d.cluster.AsLeader(), d.cluster, func(id peer.ID) api.Member { return swarm.Whereabouts(d.host, d.trust, id) }}, d.cluster, d.monitor
	services.Joiner = joinHandler{d.cluster, d.monitor.Leaderless}
	d.issuer = join.Issuer{Cluster: d.cluster, Pinset: d.state, Info: d.opts.Cluster, Logger: d.logger}
	remote.Transport, err = d.seams.RPC(services, d.roleOf)
	if err != nil {
		return err
	}
	d.adder = adder.New(adder.Deps{Self: d.ID(), Cluster: d.cluster, Open: d.openDestination, Lease: d.node.Lease, Block: d.node.Block,
		Logger: d.logger.With("part", "adder")}, adder.Config{})
	return nil
}

// lateTransport lets the RPC client exist before the transport, whose services need that client.
type lateTransport struct{ rpc.Transport }
