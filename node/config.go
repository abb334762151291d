package node

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	kubo "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Routing says how content is found beyond connected peers.
type Routing string

// The kinds of routing.
const (
	RoutingNone Routing = "none" // connected peers only
	RoutingAuto Routing = "auto" // DHT, client or server as reachability allows
	RoutingDHT  Routing = "dht"  // DHT server
)

// Provide says which CIDs a node announces. Who knows one of a DAG that is announced finds
// the others through the same node.
type Provide string

// What is announced.
const (
	ProvideRoots  Provide = "roots"  // of pins
	ProvidePinned Provide = "pinned" // every block of pins
	ProvideAll    Provide = "all"    // every block
)

// BlockStore says what a new repository keeps its blocks in; see DESIGN.md.
type BlockStore string

// The block stores.
const (
	BlocksPebble BlockStore = "pebble"
	BlocksFlatfs BlockStore = "flatfs"
)

// Config says how the node runs. The zero value but for Dir is a node that
// listens nowhere and speaks to configured peers only.
type Config struct {
	// Dir is the repository. An existing one of Kubo's is used in place: its
	// config file is read, never rewritten, and overruled by what is set here.
	Dir string
	// SwarmListen are the multiaddrs of the IPFS swarm; none: listen nowhere.
	SwarmListen []string
	// Announce replaces the addresses told to others; none: those listened on.
	Announce []string
	// Public joins the public IPFS network: DHT, bootstrap peers, relays, port
	// mapping. Otherwise, unless Private, the swarm connects with no others than
	// the nodes given to Peer, those of Admit, and Bootstrap: whoever dials.
	Public bool
	// Admit are further nodes that a node which is not Public connects with.
	Admit []peer.ID
	// Origins are web pages that may use the RPC handler, besides Kubo's browser
	// extension, such as https://webui.ipfs.io; "*" is all of them.
	Origins []string
	// RPCAt and GatewayAt are the multiaddrs at which others serve the node's
	// handlers. Clients read them in Kubo's config: the web UI makes its links so.
	RPCAt, GatewayAt []string
	// Private admits only peers with SwarmKey (a swarm.key file's content;
	// empty: the repository already holds one). It excludes Public.
	Private  bool
	SwarmKey []byte
	// Bootstrap are multiaddrs to dial at start and when alone. None and
	// Public: those of the public network, unless NoDefaultBootstrap. In the list
	// "auto" stands for those.
	Bootstrap          []string
	NoDefaultBootstrap bool
	// Peering are multiaddrs with peer IDs of further nodes to stay connected with.
	// A node that is neither Public nor Private dials only those of Admit.
	Peering []string
	// DelegatedRouters are URLs of Routing V1 servers that RoutingAuto asks in addition
	// to the DHT. Like HTTPRetrieval and DNSResolvers, they apply only when Public.
	DelegatedRouters []string
	// HTTPRetrieval also fetches blocks from providers that have an HTTP address.
	HTTPRetrieval bool
	// DNSResolvers maps domains, or "." for all, to URLs of DNS over HTTPS resolvers.
	DNSResolvers map[string]string
	// Routing defaults to none, or to auto when Public.
	Routing Routing
	// Provide is what a node that is Public announces to the network, and again every
	// ProvideInterval (0: 22 h), as others forget it after two days. "" is roots.
	Provide         Provide
	ProvideInterval time.Duration
	// BlockStore of a new repository; "" is pebble.
	BlockStore BlockStore
	// StorageMax is how many bytes the repository may take; 0: what the disk has.
	StorageMax uint64
	// Reserve is how many bytes of the disk stay free: block writes are refused
	// below it. 0: 1 % of the disk, at least 160 MiB and at most 2 GiB. Too small
	// a reserve ends the process when the disk is full (Pebble cannot go on).
	Reserve uint64
	// Aside is how many more bytes of the disk below a folder are free and not for blocks;
	// nil: none.
	Aside func(dir string) uint64
	// MaxConnections bounds the connections of the swarm that take a file
	// descriptor each; 0: what Kubo makes of the process's limit.
	MaxConnections int
	// GatewayFetch lets the gateway look in the node's network for what is not local.
	GatewayFetch bool
	// GatewayDomains have a subdomain for each CID and name that the gateway serves.
	GatewayDomains []string
	// Denied is what the gateway and the RPC handler do not serve, nor bitswap to nodes
	// other than those given to Peer; nil: nothing.
	Denied *denylist.Lists
	// Mount is the folder in which the content is mounted, in ipfs, ipns and mfs; "": none.
	// MountAllowOther lets all users of the machine read there.
	Mount           string
	MountAllowOther bool
	// GCPeriod is the time between two collections of garbage by the clock (0: an hour;
	// negative: there are none). They begin above GCWatermark percent (0: 90) of StorageMax, or
	// of what the disk has for the repository. Where nothing is left of that they begin
	// within minutes, as far as there may be garbage.
	GCPeriod    time.Duration
	GCWatermark int
	// Turn begins such a collection and returns what ends it, or nil: this is not the moment, and
	// it is asked again in a minute or two. urgent: no space is left. nil: nobody waits for others.
	Turn func(ctx context.Context, urgent bool) (end func())
	// FetchRate is how many bytes Fetch gets from other nodes in a second at most, for all
	// pins together; 0: no limit.
	FetchRate uint64
	// PinMost is how many bytes a pin may have that was never here as a whole; 0: no limit.
	// Fetch stops there.
	PinMost uint64
	// StallTimeout ends a fetch session to which no block comes; 0: 20 s.
	StallTimeout time.Duration
	// StallLimit is after how many sessions without any block a fetch gives up; 0: 3.
	StallLimit int
	// LeaseLinger is how long garbage collection leaves alone what an add has written, and is
	// held off by what was put through Kubo, after their ends, so that the pins can arrive here;
	// 0: 10 s.
	LeaseLinger time.Duration
	// ShutdownTimeout bounds the closing of the node; 0: 20 s.
	ShutdownTimeout time.Duration
	// Lend yields what the member with an IPFS node has of some blocks, compared with their
	// CIDs. An error ends it: the member cannot be asked, or broke off. nil: Fetch asks over bitswap alone.
	Lend func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error]
	// Wanted, when set, returns what one collection calls for the pins of which it keeps what is
	// local. After its first call, for which nobody waits, that may leave out the pins which it had
	// then, unless they changed.
	Wanted func() contract.Wanted
}

// Validate reports every problem of the config at once.
func (c Config) Validate() error {
	var errs []error
	if c.Dir == "" {
		errs = append(errs, errors.New("Dir is empty; it is the folder of the IPFS repository"))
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
		errs = append(errs, errors.New("Private and Public exclude one another"))
	}
	switch c.Routing {
	case "", RoutingNone:
	case RoutingAuto, RoutingDHT:
		if !c.Public && !c.Private {
			errs = append(errs, fmt.Errorf("routing %q needs Public, or Private with Bootstrap peers", c.Routing))
		}
	default:
		errs = append(errs, fmt.Errorf("unknown routing %q; it is none, auto or dht", c.Routing))
	}
	switch c.BlockStore {
	case "", BlocksPebble, BlocksFlatfs:
	default:
		errs = append(errs, fmt.Errorf("unknown block store %q; it is pebble or flatfs", c.BlockStore))
	}
	switch c.Provide {
	case "", ProvideRoots, ProvidePinned, ProvideAll:
	default:
		errs = append(errs, fmt.Errorf("unknown Provide %q; it is roots, pinned or all", c.Provide))
	}
	if c.GCWatermark < 0 || c.GCWatermark > 100 {
		errs = append(errs, fmt.Errorf("GCWatermark is a percentage; got %d", c.GCWatermark))
	}
	return errors.Join(errs...)
}

func (c Config) withDefaults() Config {
	setDefault(&c.BlockStore, BlocksPebble)
	setDefault(&c.Provide, ProvideRoots)
	setDefault(&c.ProvideInterval, kubo.DefaultProvideDHTInterval)
	setDefault(&c.GCPeriod, time.Hour)
	setDefault(&c.GCWatermark, 90)
	if c.Turn == nil {
		c.Turn = func(context.Context, bool) func() { return func() {} }
	}
	setDefault(&c.StallTimeout, 20*time.Second)
	setDefault(&c.StallLimit, 3)
	setDefault(&c.LeaseLinger, 10*time.Second)
	setDefault(&c.ShutdownTimeout, 20*time.Second)
	if c.Public {
		setDefault(&c.Routing, RoutingAuto)
	}
	setDefault(&c.Routing, RoutingNone)
	return c
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// released makes the functions of a config let go of what is behind them, which is the
// whole peer, once release was called. Kubo leaves goroutines behind which hold its node
// for ever, and all that the node leads to.
func (c Config) released() (out Config, release func()) {
	var behind atomic.Pointer[Config]
	before := c
	behind.Store(&before)
	if c.Wanted != nil {
		c.Wanted = func() contract.Wanted {
			if held := behind.Load(); held != nil {
				return held.Wanted()
			}
			return func(context.Context, func(api.Pin) bool) error { return errClosing }
		}
	}
	if c.Lend != nil {
		c.Lend = func(ctx context.Context, node peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
			if held := behind.Load(); held != nil {
				return held.Lend(ctx, node, wanted)
			}
			return func(yield func(blocks.Block, error) bool) { yield(nil, errClosing) }
		}
	}
	if c.Aside != nil {
		c.Aside = func(dir string) uint64 {
			if held := behind.Load(); held != nil {
				return held.Aside(dir)
			}
			return 0
		}
	}
	c.Turn = func(ctx context.Context, urgent bool) func() {
		if held := behind.Load(); held != nil {
			return held.Turn(ctx, urgent)
		}
		return nil
	}
	return c, func() { behind.Store(nil) }
}
