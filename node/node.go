package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/boxo/bootstrap"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/coreapi"
	coreiface "github.com/ipfs/kubo/core/coreiface"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/readahead"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packloss"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/fusemount"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/lease"
	"github.com/holdfast-ipfs/holdfast/node/internal/ipnssync"
	"github.com/holdfast-ipfs/holdfast/node/internal/peerfetch"
	"github.com/holdfast-ipfs/holdfast/node/internal/providers"
	"github.com/holdfast-ipfs/holdfast/node/internal/ratelimit"
	"github.com/holdfast-ipfs/holdfast/node/internal/relay"
)

// Node is an embedded IPFS node. It is safe for concurrent use. Before Ready is closed and after
// Run has returned, methods that need the repository fail with unavailable.
type Node struct {
	blockReader
	userPins
	storeOffer

	config          Config
	logger          *slog.Logger
	detachCallbacks func() // see Config.withDetachableCallbacks
	ops             opTracker
	peers           *peerManager
	offline         offlineDetector
	counters        counters
	recovery        *blockrepo.Recovery
	losses          packloss.Source // set before the node is open; nil without packs
	seams           *nodeseam.Seams // nil except in the simulation
	pinMu           sync.Mutex      // serializes pin batches
	descents        chan struct{}   // semaphore that limits concurrent calls of Below to maxDescents

	// Fetching.
	roots        *rootBatcher
	decoders     chan struct{} // see dag.Walk.Decoders
	pendingLinks *share.Pool   // see dag.Walk.Pending
	scratch      *scratch.Dir  // see dag.Walk.Scratch
	fetchBuffer  fetchBuffer
	members      *peerfetch.Members
	downloads    *peerfetch.Downloads
	searcher     *peerfetch.Searcher
	gateways     *peerfetch.Gateways // set by Run; may be nil
	limiter      *ratelimit.Limiter

	readAhead readahead.Budget // of the gateway and the RPC commands
	relay     *relay.Relay     // nil without Config.Relay

	entities *announce.Entities // nil unless they are announced

	// Garbage collection.
	gc         *gcScheduler
	gcLock     *gclock.Lock
	leases     *lease.Table
	fetchRoots fetchRoots

	ready       chan struct{}
	damageFound chan struct{} // capacity 1
	mfsChanged  chan struct{} // capacity 1
}

// storeOffer is embedded under this name so that Node gains no exported field.
type storeOffer = trackerseam.Offer

// openNode holds everything that exists only while the repository is open.
type openNode struct {
	core            *core.IpfsNode
	api             coreiface.CoreAPI
	provider        announce.Filter
	gcLock          *gclock.Lock
	space           *blockrepo.Space
	store           *blockrepo.Store
	corrupt         *blockrepo.CorruptBlocks
	repoID          string
	marker          cid.Cid // block that holds the repository ID (see openRepoID); may be undefined
	dir             *repoDir
	leaves          leafCache
	needsCompaction atomic.Bool // the space of removed blocks may not have been reclaimed yet
	rpc             http.Handler
	gateway         http.Handler
	webui           http.Handler
	names           *ipnssync.Names
	mounts          *fusemount.Mounts
	missingRoot     *missingRoot // nil if the MFS root was present
	bitswap         nodeseam.Bitswap
	bitswapPeers    *bitswapPeers
	providers       *providers.Finder                            // nil without routing
	mesh            *mesh.Mesh                                   // nil in the simulation
	remind          func(context.Context, ...blocks.Block) error // offers blocks to the nodes that want them; nil without a bitswap server
}

// scratchDir holds temporary files within the repository.
const scratchDir = "holdfast-scratch"

// New returns a node. It opens nothing until Run is called. logger may be nil.
func New(c Config, logger *slog.Logger) (*Node, error) {
	if err := c.Validate(); err != nil {
		return nil, api.Errorf(api.CodeInvalid, "invalid IPFS node config: %w", err)
	}
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	id, err := readPeerID(c.Dir)
	if err != nil {
		return nil, err
	}
	link := c.Cluster.Local
	c.Cluster.Local = nil // a closed node must not keep its peer in memory
	c, detach := c.withDefaults().withDetachableCallbacks()
	gcLock := gclock.New()
	memoryLimit := debug.SetMemoryLimit(-1) // -1 only reads the limit
	n := &Node{
		config:          c,
		logger:          logger,
		detachCallbacks: detach,
		ops:             opTracker{running: map[uint64]operation{}},
		peers:           newPeerManager(c, logger, id),
		recovery:        blockrepo.NewRecovery(vfs.Default, c.Dir, logger),
		descents:        make(chan struct{}, maxDescents),
		decoders:        make(chan struct{}, maxDecoders),
		pendingLinks:    share.NewBytes("memory for pending links", memoryLimit/8),
		scratch:         scratch.NewDir(vfs.Default, filepath.Join(c.Dir, scratchDir)),
		fetchBuffer:     fetchBuffer{budget: memoryLimit / 16},
		roots:           newRootBatcher(),
		members:         peerfetch.NewMembers(c.Lend, c.Nearby, c.Cluster.Health),
		limiter:         ratelimit.New(c.FetchRate),
		gcLock:          gcLock,
		leases:          lease.NewTable(c.LeaseLinger),
		fetchRoots:      fetchRoots{gcLock: gcLock, fetching: map[cid.Cid]int{}, fetched: map[cid.Cid]fetchedRoot{}},
		ready:           make(chan struct{}),
		damageFound:     make(chan struct{}, 1),
		mfsChanged:      make(chan struct{}, 1),
	}
	n.searcher = peerfetch.NewSearcher(n.members, n.searchAtLeader)
	n.downloads = peerfetch.NewDownloads(n.members, c.FetchStateOf, c.FetchRate)
	if c.Relay != nil {
		n.relay = relay.New(c.Relay)
	}
	n.entities = n.newEntities()
	n.storeOffer = trackerseam.NewOffer(trackerseam.Store{Packs: scrubbedPacks{&n.ops}, Losses: func() packloss.Source { return n.losses },
		Finding: n.findingOf})
	n.gc, n.blockReader, n.userPins = newGCScheduler(n), blockReader{&n.ops}, userPins{n}
	if link != nil {
		*link = nodeseam.Local{LastGC: n.gc.lastOutcome, KeepOnArrival: n.keepOnArrival, Kept: n.gc.noteKept, Littered: n.Littered,
			Trees: knownTrees{&n.ops}, Public: n.publicState, SetNetwork: n.peers.setNetwork, Search: n.searchFor}
	}
	return n, nil
}

// Ready returns a channel that is closed once the node is open.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// ID returns the node's peer ID, or "" if the repository does not exist yet.
func (n *Node) ID() peer.ID { return n.peers.selfID() }

// Addresses returns the node's dialable addresses, each ending in /p2p/<id>, or nil if it is not open.
func (n *Node) Addresses() []multiaddr.Multiaddr {
	o := n.ops.current()
	if o == nil {
		return nil
	}
	addrs, err := peer.AddrInfoToP2pAddrs(&peer.AddrInfo{ID: o.core.Identity, Addrs: n.peers.memberAddrs(o.core.PeerHost)})
	if err != nil {
		return nil
	}
	return addrs
}

var errClosing = api.Errorf(api.CodeUnavailable, "the IPFS node is closing")

// Run opens the repository, creating it if necessary, runs the node until ctx ends, and closes it.
// It may be called only once. If closing exceeds ShutdownTimeout, the error names what hung.
// It also ends with an error if the block database proves to be corrupt; the next start rebuilds it.
func (n *Node) Run(ctx context.Context) error {
	dir, unlock, err := n.prepareRepo()
	if err != nil {
		return err
	}
	defer unlock()
	defer n.detachCallbacks()
	n.gateways = peerfetch.NewGateways(n.config.Cluster.Gateways, n.logger)
	defer n.gateways.Close()
	closing, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(errClosing)
	o, err := n.recoverAndOpen(ctx, closing)
	if err != nil {
		return err
	}
	o.dir = dir
	o.space.Enforce()
	var loops sync.WaitGroup
	loops.Go(func() { n.roots.run(providers.WithoutLookups(closing), n, o) })
	if n.config.GCPeriod >= 0 {
		loops.Go(func() { worker.Run(closing, worker.Loop("gc", n.gc.run)) })
	}
	loops.Go(func() { n.peers.run(closing, o) })
	loops.Go(func() { n.peers.announceOverflow(closing, o) })
	loops.Go(func() { n.announceEntities(closing, o) })
	loops.Go(func() { n.runDisks(closing, o) })
	loops.Go(func() { n.awaitRestored(closing, o) })
	loops.Go(func() { n.runRelay(closing, o) })
	loops.Go(func() {
		if err := n.indexInner(closing, o); err != nil && closing.Err() == nil {
			n.logger.Warn("cannot find the CIDs to announce within earlier pins; the next start tries again", "err", err)
		}
	})
	filter := worker.Loop("node-pin-filter", func(ctx context.Context) { refreshPinFilter(ctx, o.store, n.logger) })
	loops.Go(func() { worker.Run(closing, filter) })
	n.peers.setSelfID(o.core.Identity)
	if disks := o.store.Disks(); disks != nil {
		n.losses = lossSource{disks, n}
	}
	n.ops.start(o)
	loops.Go(func() {
		if n.restoreMFSRoot(closing, o) {
			o.mounts.Run(closing, n.config.Mount)
		}
	})
	close(n.ready)
	n.logger.Info("IPFS node is open", "id", o.core.Identity, "addresses", o.core.PeerHost.Addrs())

	corrupt := n.recovery.Watch(ctx)
	n.ops.stop()
	stop(errClosing)
	o.mounts.Stop()
	return errors.Join(corrupt, n.ops.close(o, &loops, n.config.ShutdownTimeout, n.logger))
}

// prepareRepo creates the repository if necessary, locks it and records its disks.
func (n *Node) prepareRepo() (dir *repoDir, unlock func(), err error) {
	if seams := n.config.Cluster.Seams; seams != nil {
		return nil, func() {}, n.useSeams(seams)
	}
	if isEmptyFile(n.config.Dir, kuboconfig.DefaultConfigFile) {
		n.logger.Warn("the config of the IPFS repository is empty, as after a power cut, so the node's former ID is lost", "dir", n.config.Dir)
	}
	if err := Init(n.config); err != nil {
		return nil, nil, err
	}
	lock, err := lockRepo(n.config.Dir)
	if err != nil {
		return nil, nil, err
	}
	unlock = func() { _ = lock.Unlock() } // exiting releases the lock too
	if dir, err = newRepoDir(n.config.Dir); err == nil {
		err = checkVersion(n.config.Dir)
	}
	if err == nil {
		err = errors.Join(n.scratch.Clear(), n.config.configureDisks())
	}
	if err != nil {
		unlock()
		return nil, nil, err
	}
	return dir, unlock, nil
}

func (n *Node) openRepo(closing context.Context) (*overlaidRepo, *blockrepo.Space, error) {
	if n.seams != nil {
		return n.openSeamRepo(closing)
	}
	return openRepo(closing, n.config, n.recovery, n.damageFound, n.logger)
}

// attachNetwork gives o its bitswap. It must precede the other changes to Kubo's node.
func (n *Node) attachNetwork(o *openNode, finder *providers.Finder) {
	if n.seams != nil {
		n.attachSeams(o)
		return
	}
	o.mesh = mesh.New(mesh.Config{Host: o.core.PeerHost, Member: n.peers.isMember, Interfaces: &n.peers.interfaces})
	o.bitswap, o.bitswapPeers = o.core.Bitswap, newBitswapPeers(o.core.PeerHost.Network(), o.core.Bitswap.Client)
	if n.config.Routing != RoutingNone {
		o.providers = finder
	}
	if server := o.core.Bitswap.Server; server != nil {
		o.remind = server.NotifyNewBlocks
	}
}

func (n *Node) openCore(closing context.Context) (*openNode, error) {
	repo, space, err := n.openRepo(closing)
	if err != nil {
		return nil, err
	}
	n.peers.overlayNetwork(repo.config)
	// Delete the peers that Kubo saved in earlier runs: it would dial them when it has no connections.
	if !n.config.Public {
		if err := repo.store.Delete(closing, core.TempBootstrapPeersKey); err != nil {
			return nil, errors.Join(fmt.Errorf("delete saved bootstrap peers: %w", err), repo.Close())
		}
	}
	id, marker, err := openRepoID(closing, repo.store)
	if err != nil {
		return nil, errors.Join(err, repo.Close())
	}
	missing, err := hideMissingRoot(closing, repo.store, n.config.StallTimeout)
	if err != nil {
		return nil, errors.Join(err, repo.Close())
	}
	// Cancel this context if NewNode fails, because NewNode leaves a goroutine waiting for it.
	lifetime, cancel := context.WithCancel(context.Background()) // Kubo leaks it, and the values of closing refer to the peer
	names := ipnssync.NewNames(n.ipnsCluster())
	extended := extendedRepo{Repo: repo, names: names, provide: n.config.Provide, denied: n.config.Denied,
		serves: n.denylistFilter(), members: n.membersOf(repo.store), relay: n.relay, seams: n.seams, cycle: n.reprovideCycle(repo.store),
		retrieval: &retrieval{guard: n.peers.httpGuard(), isMember: n.peers.isMember, skipsBroadcast: n.peers.skipsBroadcast}}
	kubo, err := newKubo(lifetime, &core.BuildCfg{
		Online: n.seams == nil, Permanent: true, Repo: extended, Routing: names.Option(n.routing(repo.config)),
		Host: guardHTTP(n.peers.hostOption(repo.config.Swarm.ResourceMgr.Allowlist), extended.retrieval.guard), ShutdownTimeout: n.config.ShutdownTimeout,
	})
	if err != nil {
		cancel()
		return nil, fmt.Errorf("start IPFS node: %w", errors.Join(err, repo.Close()))
	}
	context.AfterFunc(kubo.Context(), cancel) // Kubo's context ends after it has closed
	o := &openNode{core: kubo, gcLock: n.gcLock, space: space, store: repo.store, corrupt: repo.store.Corrupt(),
		marker: marker, missingRoot: missing, names: names, provider: filterProvider(kubo, n.config.Denied)}
	n.attachNetwork(o, extended.retrieval.finder)
	kubo.IsDaemon, kubo.DAG = true, pacedDAG{kubo.DAG, kubo.Blocks}
	publishForUsers(kubo)
	hideRelay(kubo)
	if n.config.Denied != nil {
		checkPaths(kubo)
	}
	o.repoID = id
	context.AfterFunc(closing, o.bitswapPeers.watch())
	o.needsCompaction.Store(!o.store.SharedLog()) // the Pebble store tracks reclaimable space itself
	o.corrupt.SetOnline(n.peers.onlineFunc(kubo.PeerHost.Network()))
	if o.api, err = coreapi.NewCoreAPI(kubo); err == nil {
		err = o.makeHandlers(n.config)
	}
	if err == nil && !n.config.Public && n.seams == nil {
		err = kubo.Bootstrap(configuredPeersOnly())
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start IPFS node: %w", err), kubo.Close())
	}
	o.mounts = n.newMounts(o)
	return o, nil
}

// kuboBuildMu serializes core.NewNode, which writes and reads package variables
// (core/node/groups.go). 'cluster-service dev' runs several nodes in one process.
var kuboBuildMu sync.Mutex

func newKubo(ctx context.Context, config *core.BuildCfg) (*core.IpfsNode, error) {
	kuboBuildMu.Lock()
	defer kuboBuildMu.Unlock()
	return core.NewNode(ctx, config)
}

// configuredPeersOnly returns a bootstrap config that neither saves nor dials previously seen peers.
func configuredPeersOnly() bootstrap.BootstrapConfig {
	c := bootstrap.DefaultBootstrapConfig
	c.SetBackupPeers(func(context.Context) []peer.AddrInfo { return nil }, func(context.Context, []peer.AddrInfo) {})
	return c
}

func (n *Node) routing(k *kuboconfig.Config) libp2p.RoutingOption {
	switch n.config.Routing {
	case RoutingDHT:
		return libp2p.DHTServerOption
	case RoutingAuto:
		return n.peers.autoRouting(k)
	default:
		return nil // only the members are asked
	}
}

// withCause adds the cancellation cause of ctx to err if ctx has ended.
func withCause(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		return err
	}
	if cause := context.Cause(ctx); cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w (%w)", cause, err)
	}
	return err
}

// notify signals a channel of capacity 1 without blocking.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
