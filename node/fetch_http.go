package node

import (
	"context"
	"fmt"
	"net"
	"slices"

	"github.com/dustin/go-humanize"
	bsmsg "github.com/ipfs/boxo/bitswap/message"
	"github.com/ipfs/boxo/bitswap/network"
	"github.com/ipfs/boxo/bitswap/network/httpnet"
	kuboversion "github.com/ipfs/kubo"
	kuboconfig "github.com/ipfs/kubo/config"
	kubop2p "github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/p2p/host/peerstore/pstoremem"
	"github.com/multiformats/go-multiaddr"
	"golang.org/x/time/rate"

	"github.com/holdfast-ipfs/holdfast/node/internal/httpguard"
)

// The rate at which one HTTP provider gets broadcast wants.
const (
	broadcastsPerSecond = 1
	broadcastBurst      = 32
)

// httpNetwork is boxo's HTTP retrieval, which hashes every block that it receives.
type httpNetwork struct {
	network.BitSwapNetwork
	addresses peerstore.Peerstore
}

// hostWithAddresses gives HTTP retrieval a peerstore that has only checked addresses. Origins and other nodes
// can add any address to that of the host.
type hostWithAddresses struct {
	host.Host
	addresses peerstore.Peerstore
}

func (h hostWithAddresses) Peerstore() peerstore.Peerstore { return h.addresses }

// newHTTPNetwork applies the limits in c, which an adopted repository may have. It always verifies certificates,
// on which the guard relies.
func newHTTPNetwork(h host.Host, c kuboconfig.HTTPRetrieval, events *network.ConnectEventManager) (network.BitSwapNetwork, error) {
	blockSize, err := humanize.ParseBytes(c.MaxBlockSize.WithDefault(kuboconfig.DefaultHTTPRetrievalMaxBlockSize))
	if err != nil {
		return nil, fmt.Errorf("HTTPRetrieval.MaxBlockSize in the repository's config: %w", err)
	}
	addresses, err := pstoremem.NewPeerstore()
	if err != nil {
		return nil, err
	}
	return httpNetwork{addresses: addresses, BitSwapNetwork: httpnet.New(hostWithAddresses{h, addresses},
		httpnet.WithConnectEventManager(events), httpnet.WithUserAgent(kuboversion.GetUserAgentVersion()),
		httpnet.WithAllowlist(c.Allowlist), httpnet.WithDenylist(c.Denylist), httpnet.WithMaxBlockSize(int64(blockSize)),
		httpnet.WithHTTPWorkers(int(c.NumWorkers.WithDefault(kuboconfig.DefaultHTTPRetrievalNumWorkers))))}, nil
}

func (h httpNetwork) Stop() {
	h.BitSwapNetwork.Stop()
	_ = h.addresses.Close() // it is in memory
}

func (h httpNetwork) NewMessageSender(ctx context.Context, id peer.ID, options *network.MessageSenderOpts) (network.MessageSender, error) {
	sender, err := h.BitSwapNetwork.NewMessageSender(ctx, id, options)
	if err != nil {
		return nil, err
	}
	return fewBroadcasts{sender, rate.NewLimiter(broadcastsPerSecond, broadcastBurst)}, nil
}

// fewBroadcasts limits the wants that an HTTP provider gets from sessions that have not found it. They find blocks
// that it does not announce. But each is a request, and boxo drops a provider after 100 misses in a row.
type fewBroadcasts struct {
	network.MessageSender
	limit *rate.Limiter
}

func (s fewBroadcasts) SendMsg(ctx context.Context, message bsmsg.BitSwapMessage) error {
	kept := bsmsg.New(false)
	for _, want := range message.Wantlist() {
		if want.Cancel {
			kept.Cancel(want.Cid)
		} else if want.SendDontHave || s.limit.Allow() { // only broadcasts ask for no such reply
			kept.AddEntry(want.Cid, want.Priority, want.WantType, want.SendDontHave)
		}
	}
	if kept.Empty() {
		return nil
	}
	return s.MessageSender.SendMsg(ctx, kept)
}

func (p *peerManager) httpGuard() httpguard.Guard {
	return httpguard.Guard{Allowed: p.config.Cluster.HTTPNetworks, Resolver: net.DefaultResolver, Configured: p.configuredAddresses}
}

// guardHTTP adds a guard to the connection gater of a host.
func guardHTTP(build kubop2p.HostOption, guard httpguard.Guard) kubop2p.HostOption {
	return func(id peer.ID, addresses peerstore.Peerstore, options ...libp2p.Option) (host.Host, error) {
		return build(id, addresses, append(options, func(c *libp2p.Config) error {
			c.ConnectionGater = guard.Gater(c.ConnectionGater)
			return nil
		})...)
	}
}

// configuredAddresses returns the addresses that a member or the settings give a node.
func (p *peerManager) configuredAddresses(id peer.ID) []multiaddr.Multiaddr {
	known := slices.Clone(p.memberSet()[id].Addrs)
	peering, _ := p.config.peeringPeers() // validated by New
	for _, info := range slices.Concat(p.network.Load().bootstrapNodes, peering) {
		if info.ID == id {
			known = append(known, info.Addrs...)
		}
	}
	return known
}
