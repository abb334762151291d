package httpserver

import (
	"errors"
	"fmt"
	"net"
	"net/http"

	"github.com/libp2p/go-libp2p"
	gostream "github.com/libp2p/go-libp2p-gostream"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	"github.com/libp2p/go-libp2p/p2p/net/connmgr"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	"github.com/libp2p/go-libp2p/x/rate"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Libp2p is where an API is served through libp2p streams, as IPFS Cluster's clients
// ask for it: encrypted, and by a peer that proves its ID, without a certificate. It
// has a host of its own, which speaks nothing else, so that the cluster swarm stays
// the members'.
type Libp2p struct {
	Listen []string       // multiaddrs with TCP; none: off
	Key    crypto.PrivKey // of the peer ID that clients name
	Secret []byte         // 32 bytes that clients must know to be heard; none: all are
}

// streamMemory is what all streams may hold of what the handlers have not read yet.
const streamMemory = 128 << 20

// fewConnections are enough for one address: each can have many streams.
const fewConnections = 8

// streams is the listener of Libp2p. Each stream is a connection.
type streams struct {
	net.Listener
	host host.Host
}

func (l Libp2p) open(limits Limits) (*streams, error) {
	resources, err := streamResources(limits)
	if err != nil {
		return nil, err
	}
	trim, err := connmgr.NewConnManager(limits.Connections/2, max(1, limits.Connections*3/4))
	if err != nil {
		return nil, err
	}
	options := []libp2p.Option{libp2p.Identity(l.Key), libp2p.ListenAddrStrings(l.Listen...),
		// An address that another process has is an error, not shared with it.
		libp2p.Transport(tcp.NewTCPTransport, tcp.DisableReuseport()),
		libp2p.ResourceManager(resources), libp2p.ConnectionManager(trim), libp2p.UserAgent("holdfast"),
		libp2p.Ping(false), libp2p.DisableRelay(), libp2p.DisableMetrics()}
	if len(l.Secret) > 0 {
		options = append(options, libp2p.PrivateNetwork(l.Secret))
	}
	h, err := libp2p.New(options...)
	if err != nil {
		return nil, err
	}
	if len(h.Network().ListenAddresses()) < len(l.Listen) { // libp2p is content with one
		return nil, errors.Join(errors.New("one of the addresses is taken"), h.Close())
	}
	listener, err := gostream.Listen(h, api.HTTPProtocol)
	if err != nil {
		return nil, errors.Join(err, h.Close())
	}
	return &streams{listener, h}, nil
}

// streamResources bounds the connections below the streams. How often clients
// connect is no matter: each command of theirs does. Nobody makes room for others
// here, as at the other listeners, so an address has fewer connections.
func streamResources(limits Limits) (network.ResourceManager, error) {
	perAddress := min(limits.PerAddress, max(fewConnections, limits.Connections/16))
	own := rcmgr.PartialLimitConfig{System: rcmgr.ResourceLimits{FD: rcmgr.LimitVal(limits.Connections), Memory: streamMemory,
		ConnsInbound: rcmgr.LimitVal(limits.Connections), StreamsInbound: rcmgr.LimitVal(4 * limits.Connections)}}
	return rcmgr.NewResourceManager(rcmgr.NewFixedLimiter(own.Build(rcmgr.InfiniteLimits)), rcmgr.WithConnRateLimiters(&rate.Limiter{}), rcmgr.WithMetricsDisabled(),
		rcmgr.WithLimitPerSubnet([]rcmgr.ConnLimitPerSubnet{{PrefixLength: 32, ConnCount: perAddress}}, []rcmgr.ConnLimitPerSubnet{{PrefixLength: 64, ConnCount: perAddress}}))
}

// Accept returns the next stream.
func (s *streams) Accept() (net.Conn, error) {
	c, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}
	opened, ok := c.(network.Stream)
	if !ok {
		return nil, errors.Join(fmt.Errorf("a libp2p connection is a %T", c), c.Close())
	}
	return &stream{opened, c.LocalAddr()}, nil
}

// stream is one connection of a client.
type stream struct {
	network.Stream
	local net.Addr
}

// LocalAddr tells that it is a stream.
func (s *stream) LocalAddr() net.Addr { return s.local }

// RemoteAddr is the client's address in the network, by which it is counted: a peer
// ID costs nothing.
func (s *stream) RemoteAddr() net.Addr {
	if addr, err := manet.ToNetAddr(s.Conn().RemoteMultiaddr()); err == nil {
		return addr
	}
	return s.local
}

// addrs are the addresses at which clients find it.
func (s *streams) addrs() []string {
	var out []string
	for _, at := range s.host.Network().ListenAddresses() {
		out = append(out, at.String()+"/p2p/"+s.host.ID().String())
	}
	return out
}

// outOfPagesReach says whether a request came on a way that no web page has: a unix
// socket, or a libp2p stream.
func outOfPagesReach(r *http.Request) bool {
	at, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return ok && (at.Network() == "unix" || at.Network() == gostream.Network)
}
