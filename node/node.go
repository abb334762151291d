package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/bootstrap"
	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/coreapi"
	coreiface "github.com/ipfs/kubo/core/coreiface"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/fusemount"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
	"github.com/holdfast-ipfs/holdfast/node/internal/ipnssync"
	"github.com/holdfast-ipfs/holdfast/node/internal/peerfetch"
	"github.com/holdfast-ipfs/holdfast/node/internal/ratelimit"
)

// Node is an IPFS node in this process. Its methods may be called by anybody
// at any time; before Run is ready and after it ended they return unavailable.
type Node struct {
	operations
	neighbours
	keeping
	reads
	looking
	fileTree
	userPins
	mounting
	config    Config
	logger    *slog.Logger
	gate      *gclock.Gate
	roots     *rootBatcher
	members   *peerfetch.Members
	budget    *ratelimit.Budget
	collector *collector
	release   func() // of the peer around this node; see released
	ready     chan struct{}
	pinMu     sync.Mutex // one batch of pins at a time
	counters  counters
	public    publicLink

	damageFound chan struct{} // has room for one
}

// opened is what exists between opening and closing the repository.
type opened struct {
	core    *core.IpfsNode
	api     coreiface.CoreAPI
	gate    *gclock.Gate
	space   *blockrepo.Space
	store   *blockrepo.Store
	damage  *blockrepo.Damage
	repoID  string
	marker  cid.Cid // see openRepoID; undefined: there is none
	ground  *ground
	leaves  leaves
	owes    atomic.Bool // the space of removed blocks may not have been given back
	rpc     http.Handler
	gateway http.Handler
	webui   http.Handler
	mounts  *fusemount.Mounts

	missingRoot *missingRoot // of MFS; nil: it was there

	bitswapPeers *bitswapPeers

	sections map[string]json.RawMessage // of Kubo's config, as the settings made them
}

// New makes a node; nothing is opened before Run. The logger may be nil.
func New(c Config, logger *slog.Logger) (*Node, error) {
	if err := c.Validate(); err != nil {
		return nil, api.Errorf(api.CodeInvalid, "node config: %w", err)
	}
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	id, err := identityOf(c.Dir)
	if err != nil {
		return nil, err
	}
	c, release := c.withDefaults().released()
	between := gclock.New()
	n := &Node{config: c, logger: logger, gate: between, roots: newRootBatcher(), members: peerfetch.NewMembers(c.Lend), budget: ratelimit.New(c.FetchRate), release: release, ready: make(chan struct{}), damageFound: make(chan struct{}, 1),
		operations: operations{running: map[uint64]operation{}},
		neighbours: neighbours{config: c, logger: logger, self: id, changed: make(chan struct{}, 1)},
		keeping:    keeping{gate: between, written: gclock.NewWritten(c.LeaseLinger), linger: c.LeaseLinger, fetching: map[cid.Cid]int{}, fetched: map[cid.Cid]time.Time{}}}
	n.looking, n.fileTree = newLooking(&n.operations), newFileTree(&n.operations, between)
	n.collector, n.userPins.node, n.reads.running, n.keeping.running, n.mounting = newCollector(n), n, &n.operations, &n.operations, mounting{&n.operations, c.Mount}
	return n, nil
}

// Ready is closed when the node can be used.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// ID is the node's identity; "" while there is no repository.
func (n *Node) ID() peer.ID { return n.identity() }

// Addresses are where the node can be dialled, each ending in /p2p/<id>; none
// while it is not open.
func (n *Node) Addresses() []multiaddr.Multiaddr {
	o := n.current()
	if o == nil {
		return nil
	}
	addrs, err := peer.AddrInfoToP2pAddrs(&peer.AddrInfo{ID: o.core.Identity, Addrs: o.core.PeerHost.Addrs()})
	if err != nil {
		return nil
	}
	return addrs
}

var errClosing = api.Errorf(api.CodeUnavailable, "the IPFS node is closing")

// Run opens the repository (making it first if there is none), keeps the node
// at work until ctx ends, and closes it. It runs once. When closing takes
// longer than ShutdownTimeout the error names what hung.
func (n *Node) Run(ctx context.Context) error {
	if err := Init(n.config); err != nil {
		return err
	}
	lock, err := lockRepo(n.config.Dir)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Unlock() }() // the process's end would do it too
	ground, err := groundOf(n.config.Dir)
	if err != nil {
		return err
	}
	defer n.release()
	closing, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(errClosing)
	o, err := n.openCore(closing)
	if err != nil {
		return err
	}
	o.ground = ground
	o.space.Enforce()
	var loops sync.WaitGroup
	loops.Go(func() { n.roots.run(closing, n, o) })
	loops.Go(func() { n.collector.run(closing) })
	loops.Go(func() { n.keepPeers(closing, o) })
	loops.Go(func() { knowPins(closing, o.store, n.logger) })
	n.identify(o.core.Identity)
	n.admit(o)
	loops.Go(func() {
		if n.restoreFilesRoot(closing, o) {
			o.mounts.Run(closing, n.config.Mount)
		}
	})
	close(n.ready)
	n.logger.Info("IPFS node is open", "id", o.core.Identity, "addresses", o.core.PeerHost.Addrs())

	<-ctx.Done()
	n.stopOperations()
	stop(errClosing)
	o.mounts.Stop()
	return n.operations.close(o, &loops, n.config.ShutdownTimeout, n.logger)
}

func (n *Node) openCore(closing context.Context) (*opened, error) {
	repo, space, err := openRepo(closing, n.config, n.damageFound, n.logger)
	if err != nil {
		return nil, err
	}
	// Kubo dials peers of former days when it is alone.
	if !n.config.Public {
		if err := repo.store.Delete(closing, core.TempBootstrapPeersKey); err != nil {
			return nil, errors.Join(fmt.Errorf("forget former peers: %w", err), repo.Close())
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
	// On an error NewNode leaves a goroutine that waits for this context.
	lifetime, cancel := context.WithCancel(context.WithoutCancel(closing))
	kubo, err := newKubo(lifetime, &core.BuildCfg{
		Online: true, Permanent: true, Repo: n.withDenylists(repo), Routing: n.routing(repo.config), Host: n.buildHost,
		ShutdownTimeout: n.config.ShutdownTimeout,
	})
	if err != nil {
		cancel()
		return nil, fmt.Errorf("start IPFS node: %w", errors.Join(err, repo.Close()))
	}
	context.AfterFunc(kubo.Context(), cancel) // Kubo's context ends after it has closed
	kubo.IsDaemon = true
	if n.config.Denied != nil {
		checkPaths(kubo)
	}
	o := &opened{core: kubo, gate: n.gate, space: space, store: repo.store, damage: repo.store.Damage(), repoID: id, marker: marker, missingRoot: missing}
	o.bitswapPeers = newBitswapPeers(kubo.PeerHost.Network(), kubo.Bitswap.Client)
	context.AfterFunc(closing, o.bitswapPeers.watch())
	o.owes.Store(!o.store.OneLog()) // our own knows what it has to give back
	o.damage.AskOthers(n.online(kubo.PeerHost.Network()))
	if o.api, err = coreapi.NewCoreAPI(kubo); err == nil {
		err = o.makeHandlers(n.config)
	}
	if err == nil && !n.config.Public {
		err = kubo.Bootstrap(configuredPeersOnly())
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start IPFS node: %w", err), kubo.Close())
	}
	o.mounts = n.mountsOf(o)
	return o, nil
}

// building is held while Kubo builds a node: it writes variables of the process for that, and reads
// them (core/node/groups.go). 'cluster-service dev' has several nodes in one process.
var building sync.Mutex

func newKubo(ctx context.Context, config *core.BuildCfg) (*core.IpfsNode, error) {
	building.Lock()
	defer building.Unlock()
	return core.NewNode(ctx, config)
}

// configuredPeersOnly makes Kubo neither remember whom it met nor dial them.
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
		return libp2p.ConstructDefaultRouting(k, libp2p.DHTOption)
	default:
		return ipnssync.Option(n.cluster())
	}
}

// ended makes an error of an ended context say why it ended.
func ended(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		return err
	}
	if cause := context.Cause(ctx); cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w (%w)", cause, err)
	}
	return err
}
