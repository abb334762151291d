package swarm

import (
	"fmt"
	"net/netip"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/libp2p/go-libp2p/p2p/net/connmgr"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/iplimit"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/muxer"
)

// Config says how to open the cluster swarm.
type Config struct {
	Key         crypto.PrivKey // of this peer
	Secret      []byte         // 32 bytes: the pre-shared key
	Listen      []string       // multiaddrs; none: only to dial
	Announce    []string       // instead of what it listens on; none: that
	Connections int            // at most, each a file descriptor
	Version     string         // of the program
	Guests      *Guests        // bounds those who are no members; nil: this host serves nobody
	Traffic     *Traffic       // counts what is moved; nil: nobody does
}

// Open opens the cluster swarm: private by its pre-shared key, which rules out
// QUIC, and apart from the IPFS swarm, so that neither raft nor rpc is in reach
// of the public network. See docs/internals/architecture.md.
func Open(c Config) (host.Host, error) {
	options := []libp2p.Option{
		libp2p.Ping(false), // nobody asks for it
		libp2p.Identity(c.Key),
		libp2p.PrivateNetwork(c.Secret),
		libp2p.Transport(tcp.NewTCPTransport),
		libp2p.Security(libp2ptls.ID, newTimelessTLS),
		libp2p.Security(noise.ID, noise.New),
		libp2p.Muxer(muxer.ID, muxer.New()),
		libp2p.DisableRelay(),
		libp2p.UserAgent("holdfast/" + c.Version),
	}
	limits, err := swarmLimits(c.Connections, c.Guests)
	if err != nil {
		return nil, fmt.Errorf("cluster swarm: %w", err)
	}
	options = append(options, limits...)
	if c.Traffic != nil {
		options = append(options, libp2p.BandwidthReporter(c.Traffic))
	}
	if c.Guests != nil {
		options = append(options, libp2p.ConnectionGater(c.Guests))
	}
	if len(c.Listen) == 0 {
		options = append(options, libp2p.NoListenAddrs)
	} else {
		options = append(options, libp2p.ListenAddrStrings(c.Listen...))
	}
	if len(c.Announce) > 0 {
		var addrs []multiaddr.Multiaddr
		for _, text := range c.Announce {
			addr, err := multiaddr.NewMultiaddr(text)
			if err != nil {
				return nil, fmt.Errorf("cluster.announce: %q: %w", text, err)
			}
			addrs = append(addrs, addr)
		}
		options = append(options, libp2p.AddrsFactory(func([]multiaddr.Multiaddr) []multiaddr.Multiaddr { return addrs }))
	}
	h, err := libp2p.New(options...)
	if err != nil {
		return nil, fmt.Errorf("cluster swarm: %w", err)
	}
	return h, nil
}

// swarmLimits bound how many connections the swarm takes, each a file
// descriptor. Those that have not shown yet that they know the key get a half
// at most.
func swarmLimits(connections int, guests *Guests) ([]libp2p.Option, error) {
	high := min(400, connections*3/4)
	trim, err := connmgr.NewConnManager(high/2, high)
	if err != nil {
		return nil, err
	}
	scaled := rcmgr.DefaultLimits
	libp2p.SetDefaultServiceLimits(&scaled)
	narrowDoor(&scaled)
	widen(&scaled)
	makeRoomForAdds(&scaled)
	own := rcmgr.PartialLimitConfig{
		System: rcmgr.ResourceLimits{FD: rcmgr.LimitVal(connections)},
		// A stream that has not said what it is for yet is transient; guests can have so many.
		Transient: rcmgr.ResourceLimits{FD: rcmgr.LimitVal(connections / 2), StreamsInbound: 4 * maxGuests * guestStreams, Streams: 5 * maxGuests * guestStreams},
	}
	var resources network.ResourceManager
	if resources, err = rcmgr.NewResourceManager(rcmgr.NewFixedLimiter(own.Build(scaled.AutoScale()))); err != nil {
		return nil, err
	}
	if guests != nil {
		resources = &frugal{ResourceManager: resources, guests: guests, open: map[peer.ID]int{}}
	}
	return []libp2p.Option{libp2p.ConnectionManager(trim), libp2p.ResourceManager(resources)}, nil
}

// AddressOf is from where a connected peer speaks. In simulation there is no
// host, and there are no addresses.
func AddressOf(h host.Host, id peer.ID) netip.Prefix {
	if h != nil {
		for _, c := range h.Network().ConnsToPeer(id) {
			return iplimit.AddressOf(c.RemoteMultiaddr())
		}
	}
	return netip.Prefix{}
}

// Transports returns a member's addresses without their /p2p end.
func Transports(m api.Member) []multiaddr.Multiaddr {
	var out []multiaddr.Multiaddr
	for _, addr := range m.Addresses {
		if transport, _ := peer.SplitAddr(addr); transport != nil {
			out = append(out, transport)
		}
	}
	return out
}
