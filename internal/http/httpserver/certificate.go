package httpserver

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

const (
	certCheckInterval = time.Minute         // how often the files are checked for changes
	certExpiryWarning = 14 * 24 * time.Hour // how long before expiry an alert is raised
)

// Certificate is the server's TLS certificate. It is reloaded when its files change. If the new
// files are unusable, the previous certificate stays in use.
type Certificate struct {
	logger *slog.Logger

	mu        sync.Mutex
	certFile  string
	keyFile   string
	current   *tls.Certificate
	files     [2]fileState // state of the files at the last read
	lastCheck time.Time
	loadErr   error // why the last reload failed; nil if it succeeded
}

// fileState is used to detect that a file has changed.
type fileState struct {
	modified time.Time
	size     int64
	info     os.FileInfo
}

// LoadCertificate reads a certificate chain and its key from PEM files.
func LoadCertificate(certFile, keyFile string, logger *slog.Logger) (*Certificate, error) {
	c := &Certificate{certFile: certFile, keyFile: keyFile, logger: logger}
	if err := c.read(); err != nil {
		return nil, err
	}
	c.lastCheck = time.Now()
	c.logValidity(time.Now())
	return c, nil
}

// get implements tls.Config.GetCertificate. It checks the files periodically, so a renewal needs no signal.
func (c *Certificate) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); now.Sub(c.lastCheck) >= certCheckInterval {
		c.refresh(now)
	}
	return c.current, nil
}

// refresh reloads the files if they have changed or the last reload failed.
func (c *Certificate) refresh(now time.Time) {
	c.lastCheck = now
	if c.loadErr == nil && c.unchanged() {
		return
	}
	c.reload()
}

// Reload loads the certificate from the given files. They replace the previous paths even if
// loading fails; the previous certificate then stays in use.
func (c *Certificate) Reload(certFile, keyFile string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.certFile, c.keyFile = certFile, keyFile
	c.lastCheck = time.Now()
	return c.reload()
}

func (c *Certificate) reload() error {
	before, changed := c.current, !c.unchanged()
	err := c.read()
	switch {
	case err != nil && (c.loadErr == nil || changed):
		c.logger.Error("cannot load the TLS certificate; keeping the previous one", "err", err)
	case err == nil && !sameCertificate(before, c.current):
		c.logger.Info("TLS certificate reloaded", "file", c.certFile, "expires", c.current.Leaf.NotAfter)
		c.logValidity(time.Now())
	}
	c.loadErr = err
	return err
}

func sameCertificate(a, b *tls.Certificate) bool { return a.Leaf.Equal(b.Leaf) }

func (c *Certificate) read() error {
	c.files = c.stat()
	chain, err := textfile.ReadPEM(c.certFile)
	key, keyErr := textfile.ReadPEM(c.keyFile)
	if err := errors.Join(err, keyErr); err != nil {
		return fmt.Errorf("read the files of http.tls_cert and http.tls_key: %w", err)
	}
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return fmt.Errorf("load the key pair of http.tls_cert %s and http.tls_key %s: %w", c.certFile, c.keyFile, err)
	}
	if pair.Leaf == nil {
		if pair.Leaf, err = x509.ParseCertificate(pair.Certificate[0]); err != nil {
			return fmt.Errorf("parse the certificate in http.tls_cert %s: %w", c.certFile, err)
		}
	}
	c.current = &pair
	return nil
}

func (c *Certificate) stat() (now [2]fileState) {
	for i, name := range []string{c.certFile, c.keyFile} {
		if info, err := os.Stat(name); err == nil {
			now[i] = fileState{info.ModTime(), info.Size(), info}
		}
	}
	return now
}

func (c *Certificate) unchanged() bool {
	for i, now := range c.stat() {
		then := c.files[i]
		if now.info == nil || then.info == nil || !os.SameFile(now.info, then.info) || now.size != then.size ||
			!now.modified.Equal(then.modified) {
			return false
		}
	}
	return true
}

func (c *Certificate) logValidity(now time.Time) {
	for _, alert := range c.validity(now) {
		c.logger.Warn(alert.Message)
	}
}

// validity returns an alert if the certificate is not valid now or expires soon.
func (c *Certificate) validity(now time.Time) []api.Condition {
	start, end := c.current.Leaf.NotBefore.UTC(), c.current.Leaf.NotAfter.UTC()
	alert := api.Condition{Name: api.AlertCertificate, Detail: "the TLS certificate in " + c.certFile}
	switch {
	case now.After(end):
		alert.Detail += " expired on " + end.Format(time.RFC3339) + " and clients reject it"
	case now.Before(start):
		alert.Detail += " is not valid before " + start.Format(time.RFC3339) + " and clients reject it"
		alert.Remedy = "Check this machine's clock."
	case now.Add(certExpiryWarning).After(end):
		alert.Detail += " expires on " + end.Format(time.RFC3339)
	default:
		return nil
	}
	return alerts.Raise(alert)
}

// Conditions returns an alert if the certificate is not valid or expires soon, and one if its files
// cannot be reloaded.
func (c *Certificate) Conditions() []api.Condition {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if now.Sub(c.lastCheck) >= certCheckInterval {
		c.refresh(now) // there may be no handshakes to trigger this
	}
	var found []api.Condition
	if c.loadErr != nil {
		found = append(found, alerts.Raise(api.Condition{Name: api.AlertCertificate, Subject: c.certFile,
			Detail: fmt.Sprintf("cannot load the renewed TLS certificate; keeping the previous one, which is valid until %s: %v",
				c.current.Leaf.NotAfter.UTC().Format(time.RFC3339), c.loadErr)})...)
	}
	return append(found, c.validity(now)...)
}

// tlsConfig returns the listeners' TLS configuration. A client certificate is optional,
// because a client may use a password or an open route instead.
func (c *Certificate) tlsConfig(authenticator *auth.Authenticator) *tls.Config {
	base := &tls.Config{GetCertificate: c.get, MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}}
	config := base.Clone()
	config.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		cas := authenticator.Policy().Clients
		if cas == nil {
			return nil, nil
		}
		mutual := base.Clone()
		mutual.ClientAuth, mutual.ClientCAs = tls.VerifyClientCertIfGiven, cas.Pool()
		return mutual, nil
	}
	return config
}
