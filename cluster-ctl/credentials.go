package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

// tlsConfig returns the TLS configuration for the flags, or nil for the system's roots and no
// client certificate.
func (p *program) tlsConfig(c *cli.Context) (*tls.Config, error) {
	cert := c.String("cert")
	if cert == "" && c.String("key") != "" {
		return nil, usagef("--key requires --cert")
	}
	if cert == "" && !c.Bool("no-check-certificate") {
		return nil, nil
	}
	config := &tls.Config{InsecureSkipVerify: c.Bool("no-check-certificate")}
	if cert != "" {
		pair, err := p.loadCertificate(c)
		if err != nil {
			return nil, usagef("--cert and --key: %v", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// warnOfHiddenRoots names a mistake in SSL_CERT_FILE if err says that a server's certificate is not trusted.
func (p *program) warnOfHiddenRoots(err error) {
	if errors.As(err, new(x509.UnknownAuthorityError)) {
		p.warn(textfile.RootsWarning(os.Getenv(textfile.RootsVariable)))
	}
}

// loadCertificate loads --cert and its key. 'pin add' and 'pin rm' have a --key of their own; it is
// the certificate's key if it names the --cert file, or if no other key is given.
func (p *program) loadCertificate(c *cli.Context) (tls.Certificate, error) {
	certFile, keyFile := c.String("cert"), c.String("key")
	cert, err := textfile.ReadPEM(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	if keys := flagValues(c.Args().Slice(), "key"); keyFile == "" && len(keys) > 0 {
		i := slices.Index(keys, certFile)
		if !bytes.Contains(cert, []byte("PRIVATE KEY-----")) {
			i = max(0, slices.IndexFunc(keys, func(name string) bool { _, err := os.Stat(name); return err == nil }))
		}
		if i >= 0 {
			keyFile = keys[i]
			p.resumeKey = new("")
			if others := slices.Delete(keys, i, i+1); len(others) > 0 {
				p.resumeKey = &others[len(others)-1]
			}
		}
	}
	key := cert
	if keyFile != "" && keyFile != certFile {
		if key, err = textfile.ReadPEM(keyFile); err != nil {
			return tls.Certificate{}, err
		}
	}
	return tls.X509KeyPair(cert, key)
}

// idempotencyKey returns the --key of a command with --from, but never the certificate's key.
func (p *program) idempotencyKey(c *cli.Context) string {
	if p.resumeKey != nil {
		return *p.resumeKey
	}
	return c.String("key")
}

// flagValues returns the values of a flag in a command line that is not parsed yet.
func flagValues(args []string, name string) (values []string) {
	for i, arg := range args {
		flag, value, joined := strings.Cut(arg, "=")
		switch {
		case arg == "--":
			return values
		case flag != "--"+name && flag != "-"+name:
		case joined:
			values = append(values, value)
		case i+1 < len(args):
			values = append(values, args[i+1])
		}
	}
	return values
}

// refuseUnencryptedPasswords fails if an argument is a URL whose password would reach another host unencrypted.
func refuseUnencryptedPasswords(c *cli.Context) error {
	for _, arg := range c.Args().Slice() {
		if at, err := url.Parse(arg); err == nil && at.User != nil && syntax.InTheClear(at) && !c.Bool("force-http") {
			return usagef("credentials would be sent unencrypted to %s; use https, or accept that with --force-http", show.Name(at.Hostname()))
		}
	}
	return nil
}
