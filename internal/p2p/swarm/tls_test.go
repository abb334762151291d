package swarm

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/sec"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
)

// newSecret returns a swarm key.
func newSecret() []byte {
	secret := make([]byte, 32)
	_, _ = rand.Read(secret) // never fails (crypto/rand)
	return secret
}

func newKey(t testing.TB) crypto.PrivKey {
	t.Helper()
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func openHost(t *testing.T, secret []byte) host.Host {
	t.Helper()
	h, err := Open(Config{Key: newKey(t), Secret: secret, Listen: []string{"/ip4/127.0.0.1/tcp/0"}, Connections: 64})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h
}

// Peers with very different clocks accept each other's certificates, but still verify the peer ID.
func TestSwarmWithWrongClocks(t *testing.T) {
	transport, err := newTimelessTLS(libp2ptls.ID, newKey(t), nil)
	if err != nil {
		t.Fatal(err)
	}
	config, _ := transport.identity.ConfigForPeer("")
	certificate, err := x509.ParseCertificate(config.Certificates[0].Certificate[0])
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(certificate)
	certificate.UnhandledCriticalExtensions = nil // libp2p's own
	for _, clock := range []time.Time{time.Unix(0, 0), time.Now().Add(-90 * time.Minute), time.Now(), time.Now().Add(90 * time.Minute), time.Now().AddDate(200, 0, 0)} {
		if _, err := certificate.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: clock}); err != nil {
			t.Errorf("a peer whose clock says %s does not accept the certificate: %v", clock, err)
		}
	}

	secret := newSecret()
	a, b, c := openHost(t, secret), openHost(t, secret), openHost(t, secret)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := a.Connect(ctx, peer.AddrInfo{ID: b.ID(), Addrs: b.Addrs()}); err != nil {
		t.Fatal(err)
	}
	for _, conn := range a.Network().ConnsToPeer(b.ID()) {
		if state := conn.ConnState(); state.Security != libp2ptls.ID || !state.UsedEarlyMuxerNegotiation || !b.ID().MatchesPublicKey(conn.RemotePublicKey()) {
			t.Errorf("the connection is %+v with %s", state, conn.RemotePeer())
		}
	}
	err = a.Connect(ctx, peer.AddrInfo{ID: c.ID(), Addrs: b.Addrs()})
	var mismatch sec.ErrPeerIDMismatch
	if !errors.As(err, &mismatch) || mismatch.Actual != b.ID() {
		t.Errorf("at the address of another peer: %v", err)
	}
}
