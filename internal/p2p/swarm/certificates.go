package swarm

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/sec"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/net/upgrader"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	quic "github.com/libp2p/go-libp2p/p2p/transport/quic"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	"github.com/multiformats/go-multiaddr"
	"go.uber.org/fx"
)

// TimelessCertificates is the libp2p option that gives an IPFS node's TLS and QUIC certificates a
// validity that does not depend on the clock; see timelessTLS. It must follow the options for security.
func TimelessCertificates(c *libp2p.Config) error {
	for i, security := range c.SecurityTransports {
		if security.ID == libp2ptls.ID {
			c.SecurityTransports[i].Constructor = newNodeTLS
		}
	}
	const transports = `group:"transport"`
	return c.Apply(libp2p.WithFxOption(fx.Decorate(fx.Annotate(replaceQUIC, fx.ParamTags(transports), fx.ResultTags(transports)))))
}

// nodeCertificate has a subject and no date before 1970, for the sake of other implementations.
func nodeCertificate() libp2ptls.IdentityOption {
	return libp2ptls.WithCertTemplate(&x509.Certificate{Subject: pkix.Name{SerialNumber: rand.Text()},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)})
}

// replaceQUIC replaces the QUIC transport, to which Kubo passes no options, before its first use.
func replaceQUIC(all []transport.Transport, key crypto.PrivKey, conns *quicreuse.ConnManager, gater connmgr.ConnectionGater,
	resources network.ResourceManager) (_ []transport.Transport, err error) {
	if i := slices.IndexFunc(all, func(t transport.Transport) bool { return slices.Contains(t.Protocols(), multiaddr.P_QUIC_V1) }); i >= 0 {
		all[i], err = quic.NewTransport(key, conns, nil, gater, resources, quic.WithTLSIdentityOption(nodeCertificate()))
	}
	return all, err
}

// nodeTLS hides the type of a connection from timelessTLS, so that a swarm key stays in use after the handshake.
type nodeTLS struct{ *timelessTLS }

func newNodeTLS(id protocol.ID, key crypto.PrivKey, muxers []upgrader.StreamMuxer) (nodeTLS, error) {
	t, err := newTimelessTLS(id, key, muxers)
	if err == nil {
		t.identity, err = libp2ptls.NewIdentity(key, nodeCertificate())
	}
	return nodeTLS{t}, err
}

func (t nodeTLS) SecureInbound(ctx context.Context, raw net.Conn, from peer.ID) (sec.SecureConn, error) {
	return t.timelessTLS.SecureInbound(ctx, struct{ net.Conn }{raw}, from)
}

func (t nodeTLS) SecureOutbound(ctx context.Context, raw net.Conn, to peer.ID) (sec.SecureConn, error) {
	return t.timelessTLS.SecureOutbound(ctx, struct{ net.Conn }{raw}, to)
}
