package auth

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

// ClientCAs is the set of certificate authorities trusted to sign client certificates.
type ClientCAs struct {
	pool  *x509.CertPool
	certs []*x509.Certificate
}

// LoadClientCAs reads CA certificates from a PEM file.
func LoadClientCAs(file string) (*ClientCAs, error) {
	rest, err := textfile.ReadPEM(file)
	if err != nil {
		return nil, err
	}
	c := &ClientCAs{pool: x509.NewCertPool()}
	for block, rest := pem.Decode(rest); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("%s contains a %s; expected only certificates", file, block.Type)
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s: certificate %d: %w", file, len(c.certs)+1, err)
		}
		c.pool.AddCert(cert)
		c.certs = append(c.certs, cert)
	}
	if len(c.certs) == 0 {
		return nil, fmt.Errorf("%s contains no PEM certificate", file)
	}
	return c, nil
}

// Pool returns the CAs for tls.Config.ClientCAs.
func (c *ClientCAs) Pool() *x509.CertPool { return c.pool }

// accepts reports whether a connection's client certificate is still valid. It was verified
// when the TLS session began, but it may have expired or the CAs may have changed since.
func (c *ClientCAs) accepts(state *tls.ConnectionState, now time.Time) bool {
	if c == nil || state == nil {
		return false
	}
	return slices.ContainsFunc(state.VerifiedChains, func(chain []*x509.Certificate) bool {
		return now.Before(chain[0].NotAfter) && slices.ContainsFunc(c.certs, chain[len(chain)-1].Equal)
	})
}
