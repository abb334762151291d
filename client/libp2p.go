package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/sec"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	"github.com/libp2p/go-libp2p/p2p/net/upgrader"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/multiformats/go-multistream"

	"github.com/holdfast-ipfs/holdfast/api"
)

const handshakeTimeout = 5 * time.Second

// libp2pDialer wraps a TCP dialer so that each connection carries one libp2p stream to the given
// peer. This avoids a full libp2p host, which would need closing and is three times as large.
func libp2pDialer(dial dialer, to peer.ID, secret []byte) dialer {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		raw, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
		defer cancel()
		s, err := openStream(ctx, raw, to, secret)
		if err != nil {
			_ = raw.Close() // it may be closed already
			return nil, err
		}
		return s, nil
	}
}

func openStream(ctx context.Context, raw net.Conn, to peer.ID, secret []byte) (net.Conn, error) {
	// The client's identity is not used, so each connection gets a new key.
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		return nil, err
	}
	muxers := []upgrader.StreamMuxer{{ID: yamux.ID, Muxer: yamux.DefaultTransport}}
	secure, err := noise.New(noise.ID, key, muxers)
	if err != nil {
		return nil, err
	}
	if len(secret) == 0 {
		secret = nil // libp2p treats only nil as no secret
	}
	up, err := upgrader.New([]sec.SecureTransport{secure}, muxers, secret, nil, nil)
	if err != nil {
		return nil, err
	}
	below, err := manet.WrapNetConn(raw)
	if err != nil {
		return nil, err
	}
	// A wrong secret looks like any other handshake failure.
	handshakeError := func(err error) error {
		return fmt.Errorf("libp2p handshake with %s failed: check the address and that --secret matches "+
			"its restapi.libp2p_secret; the peer may also be at its connection limit: %w", to, err)
	}
	conn, err := up.Upgrade(ctx, nil, below, network.DirOutbound, to, &network.NullScope{})
	if err != nil {
		return nil, handshakeError(err)
	}
	opened, err := conn.OpenStream(ctx)
	if err != nil {
		return nil, handshakeError(err)
	}
	deadline, _ := ctx.Deadline()
	if err := opened.SetDeadline(deadline); err != nil {
		return nil, err
	}
	if err := multistream.SelectProtoOrFail(protocol.ID(api.HTTPProtocol), opened); err != nil {
		return nil, fmt.Errorf("%s does not serve its REST API on this address (see restapi.libp2p_listen), or is at its connection limit: %w",
			to, err)
	}
	return &stream{opened, conn, raw}, opened.SetDeadline(time.Time{})
}

// stream adapts a libp2p stream, which has its own connection, to net.Conn.
type stream struct {
	network.MuxedStream
	conn transport.CapableConn
	raw  net.Conn
}

// LocalAddr implements net.Conn.
func (s *stream) LocalAddr() net.Addr { return s.raw.LocalAddr() }

// RemoteAddr implements net.Conn.
func (s *stream) RemoteAddr() net.Addr { return s.raw.RemoteAddr() }

// Close closes the stream and its connection.
func (s *stream) Close() error { return errors.Join(s.MuxedStream.Close(), s.conn.Close()) }
