package daemon

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/adder"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/cluster/files"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/apps/follow"
	"github.com/holdfast-ipfs/holdfast/internal/archive/schedule"
	"github.com/holdfast-ipfs/holdfast/internal/content/blocktransfer"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/internal/content/upload"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/reload"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alertlog"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/observe/eventfeed"
	"github.com/holdfast-ipfs/holdfast/internal/observe/overview"
	"github.com/holdfast-ipfs/holdfast/internal/observe/telemetry"
	"github.com/holdfast-ipfs/holdfast/internal/observe/tracing"
	"github.com/holdfast-ipfs/holdfast/internal/observe/webhook"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/divergence"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/mfstrees"
	"github.com/holdfast-ipfs/holdfast/internal/replica/capacity"
	"github.com/holdfast-ipfs/holdfast/internal/replica/confirm"
	"github.com/holdfast-ipfs/holdfast/internal/replica/earlystatus"
	"github.com/holdfast-ipfs/holdfast/internal/replica/gc"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
	"github.com/holdfast-ipfs/holdfast/internal/replica/tenantfault"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
	"github.com/holdfast-ipfs/holdfast/internal/shard/decode"
	"github.com/holdfast-ipfs/holdfast/internal/shard/index"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/internal/spool"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/storage/diskmonitor"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
	"github.com/holdfast-ipfs/holdfast/internal/util/fdlimit"
	"github.com/holdfast-ipfs/holdfast/internal/util/logging"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/monitor"
	"github.com/holdfast-ipfs/holdfast/pintracker"
	"github.com/holdfast-ipfs/holdfast/rpc"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Options configure a peer.
type Options struct {
	datadir.Peer // the data directory, which must exist
	Config       config.Config
	// Deployment, if set, is the secret that all peers share to join without tokens. The peer that
	// bootstrapped the cluster registers it.
	Deployment *join.Secret
	Version    api.Version
	Logger     *slog.Logger   // nil disables logging
	LogLevel   *slog.LevelVar // the level of Logger, if it can be reloaded
	Peers      int            // number of peers that share this process's file descriptors; 0 means 1
	Seams      Seams

	reserve *reserve.Reserve  // disk space set aside for when the disk is full; nil in simulation
	sources map[string]string // where each setting came from; carried over an in-process restart
}

// Daemon is one Holdfast peer with all its components: Raft log, pinset, IPFS node and HTTP APIs.
type Daemon struct {
	opts       Options
	logger     *slog.Logger
	ready      chan struct{}
	stage      atomic.Pointer[string] // current startup stage
	failed     atomic.Bool            // it is stopping because of an error, and will not restart by itself
	membership *join.Membership
	keys       *swarm.Keyring
	settings   *reload.Settings
	metrics    *telemetry.Metrics
	workers    *worker.Registry
	memory     *share.Pool // for requests
	health     *sickness.Local

	// Run sets the remaining fields before it closes ready.
	seams         Seams
	fds           fdlimit.Budget
	state         *state.Pinset
	unpinned      *share.Unpinned
	corruptPinset string // where a corrupt pinset was moved at startup, if any
	emptyPinset   bool   // the pinset had applied nothing at startup
	networkHeld   bool   // see followNetwork
	log           *consensus.Log
	tracker       *pintracker.Tracker
	trackerSeam   *trackerseam.Peer
	declines      *capacity.Declines
	hasher        *confirm.Hasher
	monitor       *monitor.Monitor
	cluster       *cluster.Cluster
	node          Node
	remote        *rpc.Client
	earlyStatus   *earlystatus.Asker
	receivers     blocktransfer.Receivers
	decoder       *decode.Decoder
	shardIndex    *index.Index
	adder         *adder.Adder
	uploads       *upload.Service
	backups       *backup.Keeper // nil unless configured
	updates       *replace.Updates
	events        *eventfeed.Feed
	rescue        *divergence.Rescue
	checker       *divergence.Checker
	files         *files.Keeper
	gc            gc.Coordinator
	mfsHistory    mfstrees.History
	localNode     nodeseam.Local // empty unless the node is embedded
	schedule      *schedule.Scheduler
	alerts        *alertlog.History
	alertSources  []func() []api.Condition // all are added before the cluster runs
	tracer        *tracing.Tracer          // nil unless configured
	webhooks      *webhook.Dispatcher
	webhookSender *webhook.Sender
	followLeader  *follow.Leader
	endpoints     []operation.Endpoint // see openOperations
	follows       *follow.Service
	naming        namingParts
	trust         *swarm.Trust
	traffic       swarm.Traffic
	httpTraffic   overview.Traffic
	served        servedParts
	tenantFaults  *tenantfault.Counter
	overview      *overview.Service
	readCache     *peerread.Cache // nil if it is disabled
	denied        *denylist.Lists // the denylist files and the cluster's rules
	deniedErr     error           // why the denylists of a peer with an external node could not be loaded
	issuer        join.Issuer
	secrets       *join.Secrets
	swarmKey      string // fingerprint of the key of a private IPFS swarm

	usersAwaited   atomic.Bool // awaitSettings has ended
	usersConfirmed atomic.Bool // see confirmUsers

	rest, proxy, pinsvc, gateway *httpserver.Server

	// These are nil in simulation.
	auth      *auth.Authenticator
	host      host.Host
	gater     *swarm.Gater
	prober    *swarm.Prober
	addresses *swarm.AddressBook // nil in simulation
	disks     *diskmonitor.Monitor
	spools    *spool.Store
	scratch   *scratch.Dir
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
	opts.Logger = logging.WithUniqueKeys(opts.Logger) // a program that embeds the peer brings its own handler
	logger := opts.Logger.With("peer", opts.Config.PeerName)
	if !opts.Seams.simulated() {
		opts.reserve = reserve.New(filepath.Join(opts.Dir, datadir.ReserveFile), diskmonitor.ReserveSize(opts.Config, opts.Dir), logger)
	}
	return &Daemon{
		opts:       opts,
		logger:     logger,
		ready:      make(chan struct{}),
		metrics:    telemetry.New(),
		workers:    worker.NewRegistry(logger, opts.Seams.wall()),
		health:     sickness.NewLocal(),
		memory:     newRequestMemory(),
		scratch:    scratch.NewDir(cmp.Or(opts.Seams.FS, vfs.Default), filepath.Join(opts.Dir, "scratch")),
		keys:       swarm.NewKeyring(opts.Cluster.Keys()...),
		readCache:  newReadCache(opts.Config),
		membership: join.NewMembership(opts.Peer, !opts.Seams.simulated(), logger),
		settings:   reload.New(opts.Config, opts.sources, opts.Cluster.Secret, opts.LogLevel, logger),
	}, nil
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
			return UnlessStopped(ctx, locked)
		}
		defer func() { err = errors.Join(err, unlock()) }()
		diskmonitor.InitReserve(d.opts.reserve, d.opts.Dir, d.logger) // first, because the disk may be full
		recordExit(d.opts.Dir, nil, d.logger)
		defer func() { recordExit(d.opts.Dir, err, d.logger) }()
		if d.fds, err = fdlimit.ForPeer(d.opts.Peers); err != nil {
			return err
		}
	}
	listeners := d.workers.NewGroup()
	if err := d.openListeners(listeners); err != nil {
		return err
	}
	components := d.workers.NewGroup()
	err = d.startComponents(ctx, components)
	if err == nil {
		err = d.serve(ctx, listeners, components)
	}
	select {
	case <-d.ready:
	default:
		err = UnlessStopped(ctx, err)
	}
	d.failed.Store(ctx.Err() == nil && !errors.Is(err, divergence.ErrDiverged))
	return errors.Join(err, listeners.Stop(), components.Stop())
}

// UnlessStopped returns the error of a startup step, or nil if the step ended because ctx did. A stop during
// startup is not a failure.
func UnlessStopped(ctx context.Context, err error) error {
	if errors.Is(err, ctx.Err()) {
		return nil
	}
	return err
}

// recordExit stores why the peer stopped, so that later commands can report it.
func recordExit(dir string, why error, logger *slog.Logger) {
	if err := datadir.RecordExit(dir, why); err != nil {
		logger.Warn("cannot record the peer's exit reason in the data directory", "err", err)
	}
}

// setStage records the current startup stage for Readiness.
func (d *Daemon) setStage(stage string) { d.stage.Store(&stage) }

// Readiness reports whether this peer can accept writes. It may be called at any time; startup
// errors are returned by Run.
func (d *Daemon) Readiness(ctx context.Context) api.Readiness {
	if outside := d.membership.Conditions(); len(outside) > 0 {
		return api.NotReady(outside...)
	}
	select {
	case <-d.ready:
		return d.cluster.Readiness(ctx)
	default:
	}
	stage := "locking the data directory"
	if now := d.stage.Load(); now != nil {
		stage = *now
	}
	out := api.NotReady(alerts.Raise(api.Condition{Name: api.AlertStarting, Detail: "this peer is starting: " + stage})...)
	out.Stage = stage
	return out
}

// conditions returns this peer's current alerts.
func (d *Daemon) conditions() []api.Condition {
	var all []api.Condition
	for _, source := range d.alertSources {
		all = append(all, source()...)
	}
	return all
}

// loggerFor returns the logger of a component.
func (d *Daemon) loggerFor(part string) *slog.Logger { return d.logger.With("part", part) }
