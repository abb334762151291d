package swarm

import (
	"errors"
	"net"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/sec"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/host/eventbus"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/net/upgrader"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/muxer"
)

// transferMuxer names the usual multiplexer in the handshake of a transfer connection. The dialer
// offers no other, so the listener can tell the two kinds of connection apart on one port.
const transferMuxer = "/holdfast/transfer/1"

// transferDialTimeout is how long a transfer waits for its own connection.
const transferDialTimeout = 3 * time.Second

// openTransfers opens the swarm of a host's transfer connections. It shares the host's key,
// addresses of peers, limits and gater, and accepts the connections that arrive at incoming.
func openTransfers(c Config, h host.Host, incoming *transferListener) (*swarm.Swarm, error) {
	resources := h.Network().ResourceManager()
	options := []swarm.Option{swarm.WithResourceManager(resources), swarm.WithIPv6BlackHoleSuccessCounter(nil),
		swarm.WithDialTimeout(transferDialTimeout), swarm.WithDialTimeoutLocal(transferDialTimeout)}
	var gater connmgr.ConnectionGater
	if c.Gater != nil {
		gater = c.Gater
		options = append(options, swarm.WithConnectionGater(gater))
	}
	if c.Traffic != nil {
		options = append(options, swarm.WithMetrics(c.Traffic))
	}
	muxers := []upgrader.StreamMuxer{{ID: transferMuxer, Muxer: muxer.NewBounded()}}
	security, err := c.newTLS(libp2ptls.ID, c.Key, muxers)
	if err != nil {
		return nil, err
	}
	upgrade, err := upgrader.New([]sec.SecureTransport{security}, muxers, c.Secret, resources, gater)
	if err != nil {
		return nil, err
	}
	dialer, err := newTCP(c.withKeys(upgrade), resources)
	if err != nil {
		return nil, err
	}
	s, err := swarm.NewSwarm(h.ID(), h.Peerstore(), eventbus.NewBus(), options...)
	if err != nil {
		return nil, err
	}
	listen := func(multiaddr.Multiaddr) (transport.Listener, error) { return incoming, nil }
	if err = s.AddTransport(&tcpTransport{dialer, listen}); err == nil {
		err = s.Listen(incoming.Multiaddr())
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// tcpTransport is libp2p's TCP transport with another Listen.
type tcpTransport struct {
	*tcp.TcpTransport
	listen func(multiaddr.Multiaddr) (transport.Listener, error)
}

func (t *tcpTransport) Listen(at multiaddr.Multiaddr) (transport.Listener, error) {
	return t.listen(at)
}

// transferListener receives the transfer connections that the host's listeners accept.
type transferListener struct {
	conns  chan transport.CapableConn
	closed chan struct{}
	once   sync.Once
}

func newTransferListener() *transferListener {
	return &transferListener{conns: make(chan transport.CapableConn), closed: make(chan struct{})}
}

// hostTransport returns the transport of the host, whose listeners pass transfer connections to l.
func (l *transferListener) hostTransport(upgrade transport.Upgrader, resources network.ResourceManager) (transport.Transport, error) {
	plain, err := newTCP(upgrade, resources)
	if err != nil {
		return nil, err
	}
	return &tcpTransport{plain, func(at multiaddr.Multiaddr) (transport.Listener, error) {
		listener, err := plain.Listen(at)
		if err != nil {
			return nil, err
		}
		return hostListener{listener, l}, nil
	}}, nil
}

func (l *transferListener) Accept() (transport.CapableConn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, transport.ErrListenerClosed
	}
}

func (l *transferListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr and Multiaddr are placeholders: the listener has no socket, and nothing announces it.
func (l *transferListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

func (l *transferListener) Multiaddr() multiaddr.Multiaddr {
	return multiaddr.StringCast("/ip4/127.0.0.1/tcp/0")
}

// hostListener returns only ordinary connections.
type hostListener struct {
	transport.Listener
	transfers *transferListener
}

func (l hostListener) Accept() (transport.CapableConn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil || c.ConnState().StreamMultiplexer != transferMuxer {
			return c, err
		}
		select {
		case l.transfers.conns <- c:
		case <-l.transfers.closed:
			_ = c.Close()
		}
	}
}
