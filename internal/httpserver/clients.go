package httpserver

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"time"
)

// Authorities sign the certificates by which clients are known without a password.
type Authorities struct {
	pool *x509.CertPool
	all  []*x509.Certificate
}

// LoadAuthorities reads their certificates from a PEM file.
func LoadAuthorities(file string) (*Authorities, error) {
	rest, err := readPEM(file)
	if err != nil {
		return nil, err
	}
	a := &Authorities{pool: x509.NewCertPool()}
	for {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("%s holds a %s; certificates are expected", file, block.Type)
		}
		authority, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s: certificate %d: %w", file, len(a.all)+1, err)
		}
		a.pool.AddCert(authority)
		a.all = append(a.all, authority)
	}
	if len(a.all) == 0 {
		return nil, fmt.Errorf("%s holds no certificate in PEM form", file)
	}
	return a, nil
}

// know says whether a connection has a certificate of theirs that counts now. It
// was verified when the connection, or the session that it goes on with, began:
// since then it may have ended, and the authorities may be others.
func (a *Authorities) know(connection *tls.ConnectionState, now time.Time) bool {
	if a == nil || connection == nil {
		return false
	}
	return slices.ContainsFunc(connection.VerifiedChains, func(chain []*x509.Certificate) bool {
		return now.Before(chain[0].NotAfter) && slices.ContainsFunc(a.all, chain[len(chain)-1].Equal)
	})
}

// tlsConfig is how the listeners speak TLS. Who has no certificate may still have
// a password, or ask what is open; so none is demanded before the request is read.
func (g *Guard) tlsConfig(own *Certificate) *tls.Config {
	plain := &tls.Config{GetCertificate: own.get, MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}}
	config := plain.Clone()
	config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		authorities := g.access.Load().Clients
		if authorities == nil {
			return nil, nil
		}
		asking := plain.Clone()
		asking.ClientAuth, asking.ClientCAs = tls.VerifyClientCertIfGiven, authorities.pool
		return asking, nil
	}
	return config
}
