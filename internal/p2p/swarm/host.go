package swarm

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/transport"
	circuit "github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/delta"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/iplimit"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/muxer"
)

// Config configures the cluster swarm.
type Config struct {
	Key         crypto.PrivKey // this peer's key
	Secret      []byte         // 32-byte pre-shared key
	Keys        *Keyring       // if not nil, connections use these keys instead of Secret; needs a Gater
	Listen      []string       // multiaddrs; empty to dial only
	Announce    []string       // multiaddrs advertised to other peers instead of the listen addresses
	Connections int            // maximum number of connections
	Version     string         // for the user agent
	Gater       *Gater         // nil for a host that serves no requests
	Traffic     *Traffic       // optional
	Urgent      protocol.ID    // blocks avoid a connection that carries this protocol, or one whose ID extends it; optional
}

// Open starts this peer's libp2p host in the cluster swarm, the members' private network. That is
// separate from the IPFS swarm, so that Raft and RPC are unreachable from the public network. Its
// pre-shared key rules out QUIC.
func Open(c Config) (host.Host, error) {
	incoming, interfaces := newTransferListener(), new(mesh.Interfaces)
	announce, err := c.announce(interfaces)
	if err != nil {
		return nil, err
	}
	var keyed transport.Upgrader
	options := []libp2p.Option{
		libp2p.Ping(false), // unused
		libp2p.Identity(c.Key),
		libp2p.PrivateNetwork(c.Secret),
		libp2p.Transport(func(upgrade transport.Upgrader, resources network.ResourceManager) (transport.Transport, error) {
			keyed = c.withKeys(upgrade)
			return incoming.hostTransport(keyed, resources)
		}),
		libp2p.Security(libp2ptls.ID, c.newTLS),
		libp2p.Security(noise.ID, noise.New),
		libp2p.Muxer(muxer.ID, muxer.NewBounded()),
		libp2p.Muxer(transferMuxer, muxer.NewBounded()),
		libp2p.DisableRelay(), // added below, with the keys
		// After 100 failed dials, as in an outage, libp2p would refuse 99 of 100 dials over IPv6.
		libp2p.IPv6BlackHoleSuccessCounter(nil),
		announce,
		// This turns off the AutoNAT client, which no member serves. Closing it deadlocks if peers are
		// being identified, because libp2p leaves a full subscription to the same event open.
		libp2p.ForceReachabilityPrivate(),
		libp2p.UserAgent("holdfast/" + c.Version),
	}
	limits, err := swarmLimits(c.Connections, c.Gater)
	if err != nil {
		return nil, fmt.Errorf("open the cluster swarm: %w", err)
	}
	options = append(options, limits...)
	if c.Traffic != nil {
		options = append(options, libp2p.BandwidthReporter(c.Traffic))
	}
	if c.Gater != nil {
		options = append(options, libp2p.ConnectionGater(c.Gater))
	}
	if len(c.Listen) == 0 {
		options = append(options, libp2p.NoListenAddrs)
	} else {
		options = append(options, libp2p.ListenAddrStrings(c.Listen...))
	}
	h, err := libp2p.New(options...)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open the cluster swarm: %w", err), incoming.Close())
	}
	if c.Gater != nil {
		if err := circuit.AddTransport(h, keyed); err != nil {
			return nil, errors.Join(fmt.Errorf("open the cluster swarm: %w", err), incoming.Close(), h.Close())
		}
	}
	transfers, err := openTransfers(c, h, incoming)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open the cluster swarm: %w", err), incoming.Close(), h.Close())
	}
	return withTransfers(h, c.Urgent, transfers, interfaces), nil
}

// announce returns the option that sets the host's advertised addresses.
func (c Config) announce(interfaces *mesh.Interfaces) (libp2p.Option, error) {
	if len(c.Announce) == 0 {
		return libp2p.AddrsFactory(interfaces.Correct), nil
	}
	var addrs []multiaddr.Multiaddr
	for _, text := range c.Announce {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			return nil, fmt.Errorf("cluster.announce: %q is not a multiaddr: %w", text, err)
		}
		addrs = append(addrs, addr)
	}
	return libp2p.AddrsFactory(func([]multiaddr.Multiaddr) []multiaddr.Multiaddr { return addrs }), nil
}

func newTCP(upgrade transport.Upgrader, resources network.ResourceManager) (*tcp.TcpTransport, error) {
	return tcp.NewTCPTransport(upgrade, resources, nil, tcp.WithDialerForAddr(plainDialer))
}

// plainDialer dials from an ephemeral port. libp2p would use the listening port, so that two peers
// that dial each other at once get one connection on which both act as the client, and both fail.
func plainDialer(multiaddr.Multiaddr) (tcp.ContextDialer, error) { return mesh.Dialer{}, nil }

// AddressOf returns the IPv4 address or IPv6 /64 from which a peer is connected, or the zero prefix
// if it is not. h is nil in simulation.
func AddressOf(h host.Host, id peer.ID) netip.Prefix {
	if h != nil {
		for _, c := range h.Network().ConnsToPeer(id) {
			return iplimit.AddressOf(c.RemoteMultiaddr())
		}
	}
	return netip.Prefix{}
}

// Transports returns a member's addresses without the /p2p suffix.
func Transports(m api.Member) []multiaddr.Multiaddr {
	var out []multiaddr.Multiaddr
	for _, addr := range m.Addresses {
		if transport, _ := peer.SplitAddr(addr); transport != nil {
			out = append(out, transport)
		}
	}
	return out
}

// Traffic counts the swarm's bandwidth by protocol; the zero value is ready to use. It does not
// count per peer, because non-members can create any number of IDs.
type Traffic struct{ metrics.BandwidthCounter }

// LogSentMessageStream implements metrics.Reporter.
func (t *Traffic) LogSentMessageStream(size int64, of protocol.ID, _ peer.ID) {
	t.BandwidthCounter.LogSentMessageStream(size, delta.Base(of), "")
}

// LogRecvMessageStream implements metrics.Reporter.
func (t *Traffic) LogRecvMessageStream(size int64, of protocol.ID, _ peer.ID) {
	t.BandwidthCounter.LogRecvMessageStream(size, delta.Base(of), "")
}

// ByProtocol returns the bytes sent and received so far and the current rates, by protocol ID.
func (t *Traffic) ByProtocol() map[string]api.Bandwidth {
	out := map[string]api.Bandwidth{}
	for of, stats := range t.GetBandwidthByProtocol() {
		out[string(of)] = api.Bandwidth(stats)
	}
	return out
}
