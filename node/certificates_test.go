package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/multiformats/go-multistream"
)

// A node keeps the certificates of its start, when its clock may have been wrong.
func TestCertificatesDoNotDependOnTheClock(t *testing.T) {
	t.Parallel()
	config := testConfig(t)
	config.SwarmListen = []string{"/ip4/127.0.0.1/tcp/0", "/ip4/127.0.0.1/udp/0/quic-v1"}
	n, err := New(config, testLogger())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(runNode(t, n))
	if len(n.Addresses()) != 2 {
		t.Fatalf("the node listens at %s", n.Addresses())
	}
	for _, addr := range n.Addresses() {
		shown := make(chan *x509.Certificate, 1)
		at, _ := peer.SplitAddr(addr)
		err := shakeHands(testContext(t), at, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"libp2p"},
			VerifyConnection: func(s tls.ConnectionState) error {
				shown <- s.PeerCertificates[0]
				return errors.New("only the certificate is needed")
			}})
		if len(shown) == 0 {
			t.Fatalf("%s: %v", at, err)
		}
		certificate := <-shown
		if key, err := libp2ptls.PubKeyFromCertChain([]*x509.Certificate{certificate}); err != nil || !n.ID().MatchesPublicKey(key) {
			t.Errorf("%s: libp2p does not accept the certificate: %v", at, err)
		}
		if certificate.NotBefore.After(time.Unix(0, 0)) || certificate.NotAfter.Before(time.Now().AddDate(50, 0, 0)) {
			t.Errorf("%s: the certificate is valid from %s to %s", at, certificate.NotBefore, certificate.NotAfter)
		}
	}
}

// shakeHands runs a TLS handshake that config aborts, over QUIC or TCP.
func shakeHands(ctx context.Context, at multiaddr.Multiaddr, config *tls.Config) error {
	if _, err := at.ValueForProtocol(multiaddr.P_QUIC_V1); err == nil {
		conns, err := quicreuse.NewConnManager([32]byte{}, [32]byte{})
		if err != nil {
			return err
		}
		defer conns.Close()
		_, err = conns.DialQUIC(ctx, at, config, nil)
		return err
	}
	conn, err := manet.Dial(at)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := multistream.SelectProtoOrFail(libp2ptls.ID, conn); err != nil {
		return err
	}
	return tls.Client(conn, config).HandshakeContext(ctx)
}
