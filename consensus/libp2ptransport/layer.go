package libp2ptransport

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p-gostream"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
)

// Protocol is the libp2p protocol ID of Raft streams.
const Protocol protocol.ID = "/holdfast/raft/1"

type layer struct {
	net.Listener
	host    host.Host
	allowed func(peer.ID) bool
}

// Listen returns a stream layer on h. It resets streams from peers for which allowed returns false;
// a nil allowed accepts all peers. Dial finds addresses in the host's peerstore.
func Listen(h host.Host, allowed func(peer.ID) bool) (raft.StreamLayer, error) {
	h = deltaHost{h}
	listener, err := gostream.Listen(h, Protocol)
	if err != nil {
		return nil, fmt.Errorf("listen for Raft streams: %w", err)
	}
	return &layer{Listener: listener, host: h, allowed: allowed}, nil
}

// Accept returns the next stream of an allowed peer.
func (l *layer) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		id, err := peer.Decode(conn.RemoteAddr().String())
		allowed := func() bool { return l.allowed == nil || l.allowed(id) }
		if err == nil && allowed() {
			return guardInbound(conn, allowed), nil
		}
		// Reject a non-member without reading from it (INV-MEMBERS).
		if stream, ok := conn.(interface{ Reset() error }); ok {
			_ = stream.Reset()
		} else {
			_ = conn.Close()
		}
	}
}

// Dial opens a stream to the peer whose ID is address.
func (l *layer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	id, err := peer.Decode(string(address))
	if err != nil {
		return nil, fmt.Errorf("dial raft peer %q: %w", address, err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := gostream.Dial(ctx, l.host, id, Protocol)
	if err != nil {
		return nil, fmt.Errorf("dial raft peer %s: %w", id, err)
	}
	return guardOutbound(conn), nil
}
