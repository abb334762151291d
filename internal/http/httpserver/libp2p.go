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

// Libp2p configures HTTP over libp2p streams, as used by IPFS Cluster clients. It provides
// encryption and server authentication by peer ID, without a certificate. The listener has its own
// libp2p host, so the cluster swarm stays closed to non-members.
type Libp2p struct {
	Listen []string       // TCP multiaddrs; empty disables it
	Key    crypto.PrivKey // key of the peer ID that clients dial
	Secret []byte         // optional 32-byte pre-shared key that clients must have
}

// streamMemory is the most bytes of unread data buffered for all libp2p streams.
const streamMemory = 128 << 20

// minConnsPerAddress is the floor of the limit on libp2p connections from one address. It can be
// small because each connection carries many streams.
const minConnsPerAddress = 8

// libp2pListener accepts each libp2p stream as a connection.
type libp2pListener struct {
	net.Listener
	host host.Host
}

func (l Libp2p) open(limits Limits) (*libp2pListener, error) {
	resources, err := newResourceManager(limits)
	if err != nil {
		return nil, err
	}
	trim, err := connmgr.NewConnManager(limits.Connections/2, max(1, limits.Connections*3/4))
	if err != nil {
		return nil, err
	}
	options := []libp2p.Option{libp2p.Identity(l.Key), libp2p.ListenAddrStrings(l.Listen...),
		// Fail on a port that another process uses, instead of sharing it.
		libp2p.Transport(tcp.NewTCPTransport, tcp.DisableReuseport()),
		libp2p.ResourceManager(resources), libp2p.ConnectionManager(trim), libp2p.UserAgent("holdfast"),
		libp2p.ForceReachabilityPrivate(), // no AutoNAT client, which can deadlock in Close; see swarm.Open
		libp2p.Ping(false), libp2p.DisableRelay(), libp2p.DisableMetrics()}
	if len(l.Secret) > 0 {
		options = append(options, libp2p.PrivateNetwork(l.Secret))
	}
	h, err := libp2p.New(options...)
	if err != nil {
		return nil, err
	}
	if len(h.Network().ListenAddresses()) < len(l.Listen) { // libp2p fails only if all addresses do
		return nil, errors.Join(errors.New("one of the addresses cannot be bound; it may be in use"), h.Close())
	}
	listener, err := gostream.Listen(h, api.HTTPProtocol)
	if err != nil {
		return nil, errors.Join(err, h.Close())
	}
	return &libp2pListener{listener, h}, nil
}

// newResourceManager limits the connections under the streams. It does not limit the connection
// rate, since each CLI command connects again. Idle connections are not evicted here, so the limit
// per address is lower than for other listeners.
func newResourceManager(limits Limits) (network.ResourceManager, error) {
	perAddress := min(limits.PerAddress, max(minConnsPerAddress, limits.Connections/16))
	own := rcmgr.PartialLimitConfig{System: rcmgr.ResourceLimits{FD: rcmgr.LimitVal(limits.Connections), Memory: streamMemory,
		ConnsInbound: rcmgr.LimitVal(limits.Connections), StreamsInbound: rcmgr.LimitVal(4 * limits.Connections)}}
	return rcmgr.NewResourceManager(rcmgr.NewFixedLimiter(own.Build(rcmgr.InfiniteLimits)), rcmgr.WithConnRateLimiters(&rate.Limiter{}),
		rcmgr.WithMetricsDisabled(),
		rcmgr.WithLimitPerSubnet([]rcmgr.ConnLimitPerSubnet{{PrefixLength: 32, ConnCount: perAddress}},
			[]rcmgr.ConnLimitPerSubnet{{PrefixLength: 64, ConnCount: perAddress}}))
}

// Accept returns the next stream.
func (s *libp2pListener) Accept() (net.Conn, error) {
	c, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}
	opened, ok := c.(network.Stream)
	if !ok {
		return nil, errors.Join(fmt.Errorf("unexpected libp2p connection type %T", c), c.Close())
	}
	return &streamConn{opened, c.LocalAddr()}, nil
}

// streamConn adapts a libp2p stream to net.Conn.
type streamConn struct {
	network.Stream
	local net.Addr
}

// LocalAddr returns an address whose network identifies libp2p.
func (s *streamConn) LocalAddr() net.Addr { return s.local }

// RemoteAddr returns the client's IP address. Limits apply to it rather than to the peer ID,
// because a client can create any number of IDs.
func (s *streamConn) RemoteAddr() net.Addr {
	if addr, err := manet.ToNetAddr(s.Conn().RemoteMultiaddr()); err == nil {
		return addr
	}
	return s.local
}

// addrs returns the multiaddrs that clients dial.
func (s *libp2pListener) addrs() []string {
	var out []string
	for _, at := range s.host.Network().ListenAddresses() {
		out = append(out, at.String()+"/p2p/"+s.host.ID().String())
	}
	return out
}

// unreachableByBrowsers reports whether r arrived over a Unix socket or a libp2p stream.
func unreachableByBrowsers(r *http.Request) bool {
	at, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return ok && (at.Network() == "unix" || at.Network() == gostream.Network)
}
