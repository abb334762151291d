package node

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/ipfs/boxo/bitswap"
	"github.com/ipfs/boxo/bitswap/client"
	"github.com/ipfs/boxo/bitswap/network"
	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/routing/providerquerymanager"
	kuboconfig "github.com/ipfs/kubo/config"
	kubonode "github.com/ipfs/kubo/core/node"
	"github.com/ipfs/kubo/core/node/helpers"
	"github.com/ipfs/kubo/core/shutdown"
	"github.com/ipfs/kubo/repo"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"go.uber.org/fx"

	"github.com/holdfast-ipfs/holdfast/node/internal/httpguard"
	"github.com/holdfast-ipfs/holdfast/node/internal/providers"
)

// retrieval is what a node adds to its bitswap.
type retrieval struct {
	guard    httpguard.Guard
	isMember func(peer.ID) bool
	finder   *providers.Finder // set by newBitswap

	skipsBroadcast func(id peer.ID, wants int) bool // called only for members
}

type bitswapParts struct {
	fx.In

	Lifecycle fx.Lifecycle
	Context   helpers.MetricsCtx
	Repo      repo.Repo
	Config    *kuboconfig.Config
	Host      host.Host `optional:"true"` // nil if Kubo is offline
	Router    routing.ContentDiscovery
	Blocks    blockstore.GCBlockstore
	Options   []bitswap.Option `group:"bitswap-options"`
}

// newBitswap replaces Kubo's constructor, which offers no way to replace the queue of provider lookups or to check
// the addresses of HTTP providers.
func newBitswap(in bitswapParts) (*bitswap.Bitswap, error) {
	if in.Host == nil {
		return nil, nil
	}
	own, _ := in.Repo.(extendedRepo)
	if own.retrieval == nil { // a Kubo node that another package has built in this process
		own.retrieval = &retrieval{isMember: func(peer.ID) bool { return false }, guard: httpguard.Guard{Resolver: net.DefaultResolver}}
	}
	events := network.NewConnectEventManager()
	sources := &providerNetwork{host: in.Host, retrieval: own.retrieval, libp2p: bsnet.NewFromIpfsHost(in.Host, bsnet.WithConnectEventManager(events))}
	if in.Config.HTTPRetrieval.Enabled.WithDefault(kuboconfig.DefaultHTTPRetrievalEnabled) {
		var err error
		if sources.http, err = newHTTPNetwork(in.Host, in.Config.HTTPRetrieval, events); err != nil {
			return nil, fmt.Errorf("set up HTTP retrieval: %w", err)
		}
	}
	if sources.BitSwapNetwork = sources.http; in.Config.Bitswap.Libp2pEnabled.WithDefault(kuboconfig.DefaultBitswapLibp2pEnabled) {
		sources.BitSwapNetwork = network.New(in.Host.Peerstore(), sources.libp2p, sources.http)
	} else if sources.http == nil {
		return nil, errors.New("the repository's config turns Bitswap.Libp2pEnabled off, and HTTP retrieval is off too; turn one of them on")
	}
	sources.BitSwapNetwork = broadcastFilter{sources.BitSwapNetwork, own.retrieval.isMember, own.retrieval.skipsBroadcast}
	reads, err := providerquerymanager.New(sources, in.Router, providerquerymanager.WithMaxProviders(kubonode.DefaultMaxProviders))
	if err != nil {
		return nil, err
	}
	own.retrieval.finder = providers.NewFinder(in.Router, sources, reads)
	exchange := bitswap.New(helpers.LifecycleCtx(in.Context, in.Lifecycle), sources.BitSwapNetwork, own.retrieval.finder, in.Blocks, append(in.Options,
		bitswap.WithServerEnabled(in.Config.Bitswap.ServerEnabled.WithDefault(kuboconfig.DefaultBitswapServerEnabled)),
		bitswap.WithClientOption(client.WithDefaultProviderQueryManager(false)),
		// Send wants to every connected node. Kubo would skip those outside the LAN that have sent nothing
		// yet, such as an origin or a client that has dialled a delegate.
		bitswap.WithClientOption(client.BroadcastControlEnable(false)))...)
	in.Lifecycle.Append(fx.StopHook(func(ctx context.Context) error {
		reads.Close()
		return shutdown.CloseWithCtx(ctx, "bitswap", exchange.Close)
	}))
	return exchange, nil
}

// providerNetwork connects bitswap to the nodes that records name.
type providerNetwork struct {
	network.BitSwapNetwork
	libp2p    network.BitSwapNetwork
	http      network.BitSwapNetwork // nil without HTTP retrieval
	host      host.Host
	retrieval *retrieval
}

// Connect prefers HTTP, as Kubo does. Records are not signed, so a member or a connected node is never taken for an
// HTTP provider: all requests to it would then go to the record's address.
func (p *providerNetwork) Connect(ctx context.Context, provider peer.AddrInfo) error {
	overHTTP, overLibp2p := network.SplitHTTPAddrs(provider)
	var refused error
	if p.http != nil && len(overHTTP.Addrs) > 0 && !p.retrieval.isMember(provider.ID) && !p.libp2p.IsConnectedToPeer(ctx, provider.ID) {
		allowed, private := p.retrieval.guard.Filter(ctx, overHTTP)
		if len(allowed) > 0 && p.http.Connect(ctx, peer.AddrInfo{ID: provider.ID, Addrs: allowed}) == nil {
			return nil
		}
		if private {
			refused = httpguard.ErrPrivate
		}
	}
	if err := p.libp2p.Connect(ctx, overLibp2p); err != nil {
		return errors.Join(err, refused)
	}
	return nil
}

// ClearBackoff lets the next dial of a node proceed although earlier ones failed.
func (p *providerNetwork) ClearBackoff(id peer.ID) {
	if s, ok := p.host.Network().(*swarm.Swarm); ok {
		s.Backoff().Clear(id)
	}
}
