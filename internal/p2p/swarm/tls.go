package swarm

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/big"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/sec"
	"github.com/libp2p/go-libp2p/p2p/net/upgrader"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
)

// never is the latest time that all formats can represent.
var never = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)

// timelessTLS is libp2p's TLS with certificates that are always valid. libp2p's own become valid an
// hour before the process starts, which cuts off a peer with a larger clock skew. Peers are
// authenticated by their keys; the certificate is per process and asserts nothing else.
type timelessTLS struct {
	id       protocol.ID
	self     peer.ID
	identity *libp2ptls.Identity
	muxers   []string
	signs    *signs // is told who has sent data; may be nil
}

// newTLS returns the security of a swarm's connections.
func (c Config) newTLS(id protocol.ID, key crypto.PrivKey, muxers []upgrader.StreamMuxer) (*timelessTLS, error) {
	t, err := newTimelessTLS(id, key, muxers)
	if err == nil && c.Gater != nil {
		t.signs = &c.Gater.signs
	}
	return t, err
}

func newTimelessTLS(id protocol.ID, key crypto.PrivKey, muxers []upgrader.StreamMuxer) (*timelessTLS, error) {
	self, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return nil, err
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 64))
	if err != nil {
		return nil, err
	}
	identity, err := libp2ptls.NewIdentity(key, libp2ptls.WithCertTemplate(&x509.Certificate{SerialNumber: serial,
		NotBefore: time.Date(1950, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: never}))
	if err != nil {
		return nil, fmt.Errorf("create the cluster swarm certificate: %w", err)
	}
	t := &timelessTLS{id: id, self: self, identity: identity}
	for _, m := range muxers {
		t.muxers = append(t.muxers, string(m.ID))
	}
	return t, nil
}

func (t *timelessTLS) ID() protocol.ID { return t.id }

func (t *timelessTLS) SecureInbound(ctx context.Context, raw net.Conn, from peer.ID) (sec.SecureConn, error) {
	return t.secure(ctx, raw, from, tls.Server)
}

func (t *timelessTLS) SecureOutbound(ctx context.Context, raw net.Conn, to peer.ID) (sec.SecureConn, error) {
	return t.secure(ctx, raw, to, tls.Client)
}

// barePrefix marks an ALPN multiplexer name whose sender can drop the pre-shared key encryption
// after the handshake. Older peers ignore it and choose the plain name.
const barePrefix = "/holdfast/bare"

// secure runs the handshake; libp2p's configuration verifies the remote key. An empty ID accepts any peer.
func (t *timelessTLS) secure(ctx context.Context, raw net.Conn, other peer.ID, side func(net.Conn, *tls.Config) *tls.Conn) (sec.SecureConn, error) {
	config, keys := t.identity.ConfigForPeer(other)
	below, plain := newWire(raw), config.NextProtos // plain holds the default ALPN values, which negotiate no multiplexer
	config.NextProtos = nil
	if below.bare != nil {
		for _, muxer := range t.muxers {
			config.NextProtos = append(config.NextProtos, barePrefix+muxer)
		}
	}
	config.NextProtos = append(append(config.NextProtos, t.muxers...), plain...)
	conn := side(below, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	agreed, dropPSK := strings.CutPrefix(conn.ConnectionState().NegotiatedProtocol, barePrefix)
	below.begin(dropPSK)
	key, ok := <-keys // does not block after the handshake
	if !ok {
		return nil, errors.Join(errors.New("TLS handshake ended without the remote peer's key"), raw.Close())
	}
	id, err := peer.IDFromPublicKey(key)
	if err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	state := network.ConnectionState{}
	for _, muxer := range t.muxers {
		if agreed == muxer {
			state = network.ConnectionState{StreamMultiplexer: protocol.ID(muxer), UsedEarlyMuxerNegotiation: true}
		}
	}
	secured := &secureConn{Conn: conn, below: below, self: t.self, other: id, key: key, state: state, signs: t.signs}
	if socket := socketOf(below.bare); socket != nil && t.signs != nil {
		paceIfDistant(socket)
		t.signs.loss.track(secured, socket)
	}
	return secured, nil
}

// secureConn implements sec.SecureConn.
type secureConn struct {
	*tls.Conn
	below       *wire
	writing     sync.Mutex
	self, other peer.ID
	key         crypto.PubKey
	state       network.ConnectionState
	signs       *signs // may be nil
}

// Read records that the peer is alive. Above the multiplexer, that could be hidden by a full connection.
func (c *secureConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && c.signs != nil {
		c.signs.hear(c.other)
	}
	return n, err
}

// Write sends all TLS records of p with one system call.
func (c *secureConn) Write(p []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	if len(p) <= recordBytes {
		return c.Conn.Write(p)
	}
	c.below.hold()
	n, err := c.Conn.Write(p)
	if failed := c.below.flush(); err == nil && failed != nil {
		return 0, failed
	}
	return n, err
}

// Close sends the TLS close alert, unless it has to interrupt a write.
func (c *secureConn) Close() error {
	if c.signs != nil {
		c.signs.loss.forget(c)
	}
	if !c.writing.TryLock() {
		return c.below.Close()
	}
	defer c.writing.Unlock()
	return c.Conn.Close()
}

func (c *secureConn) LocalPeer() peer.ID { return c.self }

func (c *secureConn) RemotePeer() peer.ID { return c.other }

func (c *secureConn) RemotePublicKey() crypto.PubKey { return c.key }

func (c *secureConn) ConnState() network.ConnectionState { return c.state }
