package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"path/filepath"
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	kubo "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Routing selects how a node finds content beyond its connected peers.
type Routing string

// Routing modes.
const (
	RoutingNone Routing = "none" // connected peers only
	RoutingAuto Routing = "auto" // DHT, client or server as reachability allows
	RoutingDHT  Routing = "dht"  // DHT server
)

// Provide selects which CIDs a node announces to the public network. A client that finds one CID of
// a DAG gets the rest from the same node.
type Provide string

// Provide strategies. "pinned+entities" is valid too: the files and directories of pins, without their chunks.
const (
	ProvideRoots  Provide = "roots"  // roots of pins
	ProvidePinned Provide = "pinned" // all blocks of pins
	ProvideAll    Provide = "all"    // all blocks
)

// BlockStore selects how a new repository stores blocks: Pebble with pack files, or flatfs; see DESIGN.md.
type BlockStore string

// Block stores.
const (
	BlocksPebble BlockStore = "pebble"
	BlocksFlatfs BlockStore = "flatfs"
)

// Config configures a Node. Only Dir is required. By default the node does not listen and connects
// only to configured peers.
type Config struct {
	// Dir is the repository directory. An existing Kubo repository is used in place: its config file is
	// never rewritten, and this Config overrides it in memory.
	Dir string
	// SwarmListen lists the multiaddrs of the IPFS swarm. If it is empty the node does not listen.
	SwarmListen []string
	// Announce lists the addresses to advertise. The default is the listen addresses.
	Announce []string
	// Public joins the public IPFS network: DHT, bootstrap peers, relays and port mapping. A node that
	// is neither Public nor Private makes and accepts connections only with the nodes in Admit and
	// Bootstrap and those passed to Node.Peer.
	Public bool
	// Admit lists additional nodes that a non-public node may connect with.
	Admit []peer.ID
	// Origins lists the CORS origins that may use the RPC handler, such as https://webui.ipfs.io, or
	// "*" for all. Kubo's browser extension is always allowed.
	Origins []string
	// RPCAt and GatewayAt are the multiaddrs at which the caller serves the node's handlers. They only
	// appear in Kubo's config, from which the web UI builds its links.
	RPCAt, GatewayAt []string
	// Private admits only peers that have SwarmKey, the content of a swarm.key file. SwarmKey may be
	// empty if the repository already has that file. Private excludes Public.
	Private  bool
	SwarmKey []byte
	// Bootstrap lists multiaddrs to dial at start and whenever the node has too few connections. The
	// entry "auto" means the public network's bootstrap peers. A Public node uses those if the list is
	// empty, unless NoDefaultBootstrap is set.
	Bootstrap          []string
	NoDefaultBootstrap bool
	// Peering lists multiaddrs, with peer IDs, of additional nodes to stay connected to. A node that is
	// neither Public nor Private dials them only if they are in Admit.
	Peering []string
	// DelegatedRouters lists URLs of Routing V1 servers that RoutingAuto queries in addition to the
	// DHT. Like HTTPRetrieval and DNSResolvers, it applies only to a Public node.
	DelegatedRouters []string
	// HTTPRetrieval also fetches blocks from providers that have an HTTP address.
	HTTPRetrieval bool
	// DNSResolvers maps domains, or "." for all, to URLs of DNS over HTTPS resolvers.
	DNSResolvers map[string]string
	// Routing defaults to none, or to auto when Public.
	Routing Routing
	// Provide selects what a Public node announces (default: roots). It announces again every
	// ProvideInterval (default: 22h), because provider records expire after two days.
	Provide         Provide
	ProvideInterval time.Duration
	// BlockStore applies to a new repository. The default is pebble.
	BlockStore BlockStore
	// Disks lists existing directories, by absolute paths, that get the new packs instead of the
	// repository. A disk that fails costs only its blocks. One that is no longer listed is still read
	// until it is retired; see Node.ChangeDisk and Node.CheckDisks.
	Disks []string
	// StorageMax limits the repository's size in bytes. Zero means that only the disk limits it.
	StorageMax uint64
	// Reserve is how many bytes of the disk must stay free; block writes that would use them fail. The
	// default is 1% of the disk, between 160 MiB and 2 GiB. If it is too small, a full disk terminates
	// the process, because Pebble cannot recover from a failed log write.
	Reserve uint64
	// Aside, if set, returns how many bytes on the disk of dir must stay free for other uses, beyond Reserve.
	Aside func(dir string) uint64
	// MaxConnections limits the swarm connections that use a file descriptor. If it is zero, Kubo
	// derives a limit from the process's file descriptor limit.
	MaxConnections int
	// GatewayFetch lets the gateway fetch missing blocks from the node's IPFS network.
	GatewayFetch bool
	// GatewayDomains lists the domains under which the gateway serves each CID and name on its own subdomain.
	GatewayDomains []string
	// GatewayTrustless restricts the gateway to blocks, CARs and IPNS records.
	GatewayTrustless bool
	// GatewayRouting, if set, serves /routing/v1 on the gateway, except on the hosts of sites.
	GatewayRouting http.Handler
	// Denied, if set, lists content that the gateway, the RPC handler and the mounts refuse to serve, and
	// that is not announced. Bitswap serves it only to the nodes passed to Node.Peer.
	Denied *denylist.Lists
	// Wall, if set, returns the time from which the lifetime of IPNS records and the age of pins are counted.
	Wall func() time.Time
	// Mount, if set, is the directory in which ipfs, ipns and mfs are mounted with FUSE.
	// MountAllowOther lets all local users read them.
	Mount           string
	MountAllowOther bool
	// GCPeriod is the minimum time between automatic GC runs (default: 1h; negative disables them). GC
	// runs when usage exceeds GCWatermark percent (default: 90) of StorageMax, or of the disk space
	// available to the repository. When no space is left and there may be garbage, it runs within minutes.
	GCPeriod    time.Duration
	GCWatermark int
	// Turn, if set, is called before each automatic GC run, so that peers can take turns. It returns a
	// function to call after the run, or nil to postpone it by a minute or two. urgent means that no
	// space is left.
	Turn func(ctx context.Context, urgent bool) (end func())
	// FetchRate limits all fetches together, in bytes per second. Zero means no limit.
	FetchRate uint64
	// PinMost is the size in bytes at which Fetch gives up on a pin. Zero means no limit. It does not
	// apply to pins that are already complete or pinned on this node.
	PinMost uint64
	// StallTimeout ends a fetch session that receives no block for this long (default: 20s).
	// A read of outside content repeats its request after the same time.
	StallTimeout time.Duration
	// StallLimit is how many consecutive stalls (see StallTimeout) make a fetch fail (default: 3).
	StallLimit int
	// LeaseLinger is how long Lease and HoldOff stay in effect after their release, so that the pin for
	// the new blocks can reach this peer (default: 10s).
	LeaseLinger time.Duration
	// ShutdownTimeout bounds each phase of closing the node (default: 20s).
	ShutdownTimeout time.Duration
	// Lend, if set, requests blocks from the cluster member that runs the given IPFS node. It yields
	// the blocks that the member has, verified against their CIDs, and ends with an error if the
	// request fails, with the code not_found if the member is known to be down. If it is nil,
	// Fetch uses only bitswap.
	Lend func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error]
	// Nearby, if set, returns the members' IPFS nodes that Fetch prefers, such as those in the same zone.
	Nearby func() []peer.ID
	// Cluster is set by the daemon.
	Cluster nodeseam.Cluster
	// Receivers, if set, returns the IPFS nodes of the other members through which roots were pinned, as far
	// as they are known. Fetch asks those first. It must return promptly.
	Receivers func(ctx context.Context, roots []cid.Cid) map[cid.Cid]peer.ID
	// FetchStateOf, if set, calls FetchState on the member that runs the given IPFS node. Together with Lend
	// it lets Fetch copy blocks from a holder that is downloading them from outside the cluster.
	FetchStateOf func(ctx context.Context, node peer.ID, of api.FetchQuery) (api.FetchState, error)
	// Elsewhere, if set, starts a read of related blocks from the other members, which are then asked
	// for missing blocks before bitswap. RPC commands that only read, and the gateway with
	// GatewayFetch, do not store the blocks that members supply.
	Elsewhere func() contract.Reading
	// Relay, if set, supplies further blocks for bitswap to serve. Otherwise only announcing reads them.
	Relay RelaySource
	// Sharded, if set, reports whether a CID is the root of a sharded pin.
	Sharded func(cid.Cid) bool
	// Wanted, if set, is called once per GC run. The function it returns lists the pins whose local
	// blocks GC must keep. The first listing does not block writers; later ones may, and then have a short
	// deadline. They may omit the pins of an earlier listing that ran to its end.
	Wanted func() contract.Wanted
	// AfterGC, if set, is called at the end of each GC run, also of one that failed.
	AfterGC func()
}

// Validate checks Dir, the addresses, the network mode and the option values, and returns all
// problems joined.
func (c Config) Validate() error {
	var errs []error
	if c.Dir == "" {
		errs = append(errs, errors.New("the field Dir is empty; set it to the directory of the IPFS repository"))
	}
	for _, group := range []struct {
		name  string
		addrs []string
	}{{"SwarmListen", c.SwarmListen}, {"Announce", c.Announce}, {"Bootstrap", c.bootstrapPeers()}} {
		for _, a := range group.addrs {
			if _, err := multiaddr.NewMultiaddr(a); err != nil {
				errs = append(errs, fmt.Errorf("%s: %q is not a multiaddr: %w", group.name, a, err))
			}
		}
	}
	if _, err := c.peeringPeers(); err != nil {
		errs = append(errs, err)
	}
	if c.Private && c.Public {
		errs = append(errs, errors.New("the fields Private and Public are mutually exclusive"))
	}
	switch c.Routing {
	case "", RoutingNone:
	case RoutingAuto, RoutingDHT:
		if !c.Public && !c.Private {
			errs = append(errs, fmt.Errorf("routing %q needs Public, or Private with Bootstrap peers", c.Routing))
		}
	default:
		errs = append(errs, fmt.Errorf("unknown routing %q; use none, auto or dht", c.Routing))
	}
	switch c.BlockStore {
	case "", BlocksPebble, BlocksFlatfs:
	default:
		errs = append(errs, fmt.Errorf("unknown block store %q; use pebble or flatfs", c.BlockStore))
	}
	switch c.Provide {
	case "", ProvideRoots, provideEntities, ProvidePinned, ProvideAll:
	default:
		errs = append(errs, fmt.Errorf("unknown Provide %q; use roots, pinned+entities, pinned or all", c.Provide))
	}
	for _, dir := range c.Disks {
		if !filepath.IsAbs(dir) {
			errs = append(errs, fmt.Errorf("the disk %q is not an absolute path", dir))
		}
	}
	if c.GCWatermark < 0 || c.GCWatermark > 100 {
		errs = append(errs, fmt.Errorf("GCWatermark is a percentage; got %d", c.GCWatermark))
	}
	return errors.Join(errs...)
}

func (c Config) withDefaults() Config {
	c.BlockStore = cmp.Or(c.BlockStore, BlocksPebble)
	c.Provide = cmp.Or(c.Provide, ProvideRoots)
	c.ProvideInterval = cmp.Or(c.ProvideInterval, kubo.DefaultProvideDHTInterval)
	c.GCPeriod = cmp.Or(c.GCPeriod, time.Hour)
	c.GCWatermark = cmp.Or(c.GCWatermark, 90)
	if c.Turn == nil {
		c.Turn = func(context.Context, bool) func() { return func() {} }
	}
	c.StallTimeout = cmp.Or(c.StallTimeout, 20*time.Second)
	c.StallLimit = cmp.Or(c.StallLimit, 3)
	c.LeaseLinger = cmp.Or(c.LeaseLinger, 10*time.Second)
	c.ShutdownTimeout = cmp.Or(c.ShutdownTimeout, 20*time.Second)
	if c.Public {
		c.Routing = cmp.Or(c.Routing, RoutingAuto)
	}
	c.Routing = cmp.Or(c.Routing, RoutingNone)
	return c
}

// withDetachableCallbacks returns a copy of c whose callbacks drop their references to the caller
// once release is called. Kubo leaks goroutines that keep a closed node reachable, and through the
// callbacks they would keep the entire peer in memory.
func (c Config) withDetachableCallbacks() (out Config, release func()) {
	var target atomic.Pointer[Config]
	before := c
	target.Store(&before)
	if c.Wanted != nil {
		c.Wanted = func() contract.Wanted {
			if config := target.Load(); config != nil {
				return config.Wanted()
			}
			return func(context.Context, func(api.Pin) bool) error { return errClosing }
		}
	}
	if c.Cluster.Allocated != nil {
		c.Cluster.Allocated = func(ctx context.Context, visit func(api.Pin) bool) (uint64, error) {
			if config := target.Load(); config != nil {
				return config.Cluster.Allocated(ctx, visit)
			}
			return 0, errClosing
		}
	}
	c.AfterGC = func() {
		if config := target.Load(); config != nil && config.AfterGC != nil {
			config.AfterGC()
		}
	}
	c.forwardMemberCallbacks(&target)
	c.Wall = func() time.Time {
		if config := target.Load(); config != nil && config.Wall != nil {
			return config.Wall()
		}
		return time.Now()
	}
	if c.Aside != nil {
		c.Aside = func(dir string) uint64 {
			if config := target.Load(); config != nil {
				return config.Aside(dir)
			}
			return 0
		}
	}
	if c.Cluster.PacksSmallBlocks != nil {
		c.Cluster.PacksSmallBlocks = func() bool {
			config := target.Load()
			return config != nil && config.Cluster.PacksSmallBlocks()
		}
	}
	c.Cluster.Down = func(node peer.ID) bool {
		config := target.Load()
		return config != nil && config.Cluster.Down != nil && config.Cluster.Down(node)
	}
	c.Turn = func(ctx context.Context, urgent bool) func() {
		if config := target.Load(); config != nil {
			return config.Turn(ctx, urgent)
		}
		return nil
	}
	return c, func() { target.Store(nil) }
}

// forwardMemberCallbacks makes the callbacks that reach other members call those of target, until it is nil.
func (c *Config) forwardMemberCallbacks(target *atomic.Pointer[Config]) {
	closed := func(yield func(blocks.Block, error) bool) { yield(nil, errClosing) }
	c.Cluster.SearchAtLeader = func(ctx context.Context, search ops.BlockSearch) (ops.BlockFinding, error) {
		if config := target.Load(); config != nil && config.Cluster.SearchAtLeader != nil {
			return config.Cluster.SearchAtLeader(ctx, search)
		}
		return ops.BlockFinding{}, nil
	}
	if c.Lend != nil {
		c.Lend = func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			if config := target.Load(); config != nil {
				return config.Lend(ctx, node, wanted)
			}
			return closed
		}
	}
	if c.Nearby != nil {
		c.Nearby = func() []peer.ID {
			if config := target.Load(); config != nil {
				return config.Nearby()
			}
			return nil
		}
	}
	if c.Receivers != nil {
		c.Receivers = func(ctx context.Context, roots []cid.Cid) map[cid.Cid]peer.ID {
			if config := target.Load(); config != nil {
				return config.Receivers(ctx, roots)
			}
			return nil
		}
	}
	if c.FetchStateOf != nil {
		c.FetchStateOf = func(ctx context.Context, node peer.ID, of api.FetchQuery) (api.FetchState, error) {
			if config := target.Load(); config != nil {
				return config.FetchStateOf(ctx, node, of)
			}
			return api.FetchState{}, errClosing
		}
	}
	if c.Sharded != nil {
		c.Sharded = func(root cid.Cid) bool {
			config := target.Load()
			return config != nil && config.Sharded(root)
		}
	}
	if c.Relay != nil {
		c.Relay = detachableRelay{target}
	}
	if c.Elsewhere != nil {
		c.Elsewhere = func() contract.Reading {
			if config := target.Load(); config != nil {
				return config.Elsewhere()
			}
			return func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error] { return closed }
		}
	}
}
