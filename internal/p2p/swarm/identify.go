package swarm

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/sec"
	"github.com/libp2p/go-libp2p/p2p/net/pnet"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Errors of Identify.
var (
	ErrUnreachable = errors.New("not reachable")
	ErrHandshake   = errors.New("the address accepts connections, but the cluster handshake failed")
	// ErrWrongSecret is the ErrHandshake for a peer that certainly has a different cluster secret.
	ErrWrongSecret = fmt.Errorf("%w: the peer there has a different cluster secret", ErrHandshake)
	ErrSelf        = errors.New("the address is this peer's own")
)

// Identify returns the ID of the peer at an address. It dials a random peer ID, so that the
// handshake fails and reveals the real one; by then both sides have proved the swarm key.
func Identify(ctx context.Context, h host.Host, secret []byte, addr multiaddr.Multiaddr) (peer.ID, error) {
	if err := checkGreeting(ctx, secret, addr); err != nil {
		return "", err
	}
	return identify(ctx, h, addr)
}

// identify is Identify for a member, whose secret may be older or newer than the other peer's.
func identify(ctx context.Context, h host.Host, addr multiaddr.Multiaddr) (peer.ID, error) {
	if transport, id := peer.SplitAddr(addr); id != "" && transport != nil {
		return id, nil
	}
	random, err := randomID()
	if err != nil {
		return "", err
	}
	h.Peerstore().AddAddr(random, addr, peerstore.TempAddrTTL)
	defer h.Peerstore().ClearAddrs(random)
	err = h.Connect(ctx, peer.AddrInfo{ID: random})
	var mismatch sec.ErrPeerIDMismatch
	switch {
	case errors.Is(err, swarm.ErrDialToSelf):
		return "", ErrSelf
	case err == nil:
		return "", fmt.Errorf("%w: the remote side accepted a random peer ID", ErrHandshake)
	case errors.As(err, &mismatch):
		return mismatch.Actual, nil
	case errors.Is(ctx.Err(), context.Canceled):
		return "", fmt.Errorf("%w: %w", ErrUnreachable, ctx.Err())
	}
	return "", fmt.Errorf("%w: %w", ErrHandshake, err)
}

func randomID() (peer.ID, error) {
	_, key, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		return "", err
	}
	return peer.IDFromPublicKey(key)
}

// greeting is the first message of a libp2p host, which it encrypts with the swarm key.
const greeting = "\x13/multistream/1.0.0\n"

const greetingTimeout = 2 * time.Second

// checkGreeting checks that something listens at addr and that secret is its current one. With a wrong
// secret, a handshake may time out instead of failing, which looks like an overloaded host.
func checkGreeting(ctx context.Context, secret []byte, addr multiaddr.Multiaddr) error {
	unknown := make([]byte, 32) // a peer answers an unknown key with its current one
	_, _ = rand.Read(unknown)   // never fails
	hello, err := greet(ctx, addr, unknown)
	if hello != nil && keyOf(*hello, [][]byte{secret}) == nil {
		return ErrWrongSecret
	}
	return err // without an answer, leave it to the handshake
}

// HasKey reports whether key is a current or retired key of the peer at addr. It authenticates nobody.
func HasKey(ctx context.Context, addr multiaddr.Multiaddr, key []byte) bool {
	hello, _ := greet(ctx, addr, key)
	return hello != nil && keyOf(*hello, [][]byte{key}) != nil
}

// greet sends the greeting under key and returns the answer, or nil if the listener is silent, busy or not libp2p.
func greet(ctx context.Context, addr multiaddr.Multiaddr, key []byte) (*[helloBytes]byte, error) {
	network, at, err := manet.DialArgs(addr)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, network, at)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	defer conn.Close()
	protected, err := pnet.NewProtectedConn(key, conn)
	if err != nil {
		return nil, err
	}
	if err := conn.SetDeadline(time.Now().Add(greetingTimeout)); err != nil {
		return nil, err
	}
	_, _ = io.WriteString(protected, greeting) // the read fails too
	var hello [helloBytes]byte
	if _, err := io.ReadFull(conn, hello[:]); err != nil {
		return nil, nil
	}
	return &hello, nil
}
