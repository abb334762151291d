package swarm

import (
	"bytes"
	"context"
	"errors"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// keyedUpgrader makes every connection a keyedConn.
type keyedUpgrader struct {
	transport.Upgrader
	ring  *Keyring
	fixed []byte
}

// withKeys returns an upgrader that uses c.Keys, if there are any.
func (c Config) withKeys(upgrade transport.Upgrader) transport.Upgrader {
	if c.Keys == nil {
		return upgrade
	}
	return keyedUpgrader{upgrade, c.Keys, c.Secret}
}

func (u keyedUpgrader) wrap(raw manet.Conn) *keyedConn {
	return &keyedConn{Conn: raw, ring: u.ring, fixed: u.fixed, keys: u.ring.All()}
}

// behindError reports that a listener lacks the key that was offered, and names a retired one to try.
type behindError struct{ key []byte }

func (behindError) Error() string { return "the peer has not received the current cluster secret yet" }

// dialKey is the context key of the pre-shared key with which to dial, instead of the current one.
type dialKey struct{}

// Upgrade upgrades a dialed connection.
func (u keyedUpgrader) Upgrade(ctx context.Context, t transport.Transport, raw manet.Conn, dir network.Direction, id peer.ID,
	scope network.ConnManagementScope) (transport.CapableConn, error) {
	conn := u.wrap(raw)
	if conn.offered, _ = ctx.Value(dialKey{}).([]byte); conn.offered == nil {
		conn.offered = conn.keys[len(conn.keys)-1]
	}
	upgraded, err := u.Upgrader.Upgrade(ctx, t, conn, dir, id, scope)
	if err != nil && conn.remote != nil && !bytes.Equal(conn.remote, conn.offered) {
		return nil, behindError{conn.remote}
	}
	// After a rollback past a rotation, each end may lack the other's current key. All members have the first.
	if err != nil && conn.foreign && !bytes.Equal(conn.offered, conn.keys[0]) {
		return nil, behindError{conn.keys[0]}
	}
	return upgraded, err
}

func (u keyedUpgrader) UpgradeGatedMaListener(t transport.Transport, l transport.GatedMaListener) transport.Listener {
	return u.Upgrader.UpgradeGatedMaListener(t, keyedListener{l, u})
}

type keyedListener struct {
	transport.GatedMaListener
	upgrader keyedUpgrader
}

func (l keyedListener) Accept() (manet.Conn, network.ConnManagementScope, error) {
	raw, scope, err := l.GatedMaListener.Accept()
	if err != nil {
		return nil, nil, err
	}
	return l.upgrader.wrap(raw), scope, nil
}

// DialWithUpdates, which libp2p prefers to Dial, dials a second time if the listener has only a retired key.
func (t *tcpTransport) DialWithUpdates(ctx context.Context, at multiaddr.Multiaddr, id peer.ID,
	updates chan<- transport.DialUpdate) (transport.CapableConn, error) {
	conn, err := t.TcpTransport.DialWithUpdates(ctx, at, id, updates)
	if behind, ok := errors.AsType[behindError](err); ok {
		return t.TcpTransport.DialWithUpdates(context.WithValue(ctx, dialKey{}, behind.key), at, id, nil)
	}
	return conn, err
}
