package httpserver

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"log/slog"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

// authority is a CA for client certificates.
type authority struct {
	file string
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func sign(t *testing.T, template, parent *x509.Certificate, by *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if by == nil {
		parent, by = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, by)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return cert, key
}

func newAuthority(t *testing.T, name string) authority {
	t.Helper()
	cert, key := sign(t, &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(day),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}, nil, nil)
	a := authority{filepath.Join(t.TempDir(), name+".pem"), cert, key}
	if err := os.WriteFile(a.file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	return a
}

func (a authority) load(t *testing.T) *auth.ClientCAs {
	t.Helper()
	loaded, err := auth.LoadClientCAs(a.file)
	if err != nil {
		t.Fatal(err)
	}
	return loaded
}

// client returns a client certificate signed by a.
func (a authority) client(t *testing.T) *tls.Certificate {
	t.Helper()
	cert, key := sign(t, &x509.Certificate{SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "a client"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}, a.cert, a.key)
	return &tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: key}
}

// A byte order mark does not hide a certificate, also where files were concatenated.
func TestByteOrderMarkInPEM(t *testing.T) {
	files := newCertificate(t, filepath.Join(t.TempDir(), "tls"), 90*day)
	first, second := newAuthority(t, "first"), newAuthority(t, "second")
	mark := func(path string, more ...string) {
		text := ""
		for _, name := range append([]string{path}, more...) {
			data, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			text += "\ufeff" + string(data)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	mark(files.cert)
	mark(files.key)
	files.load(t)
	mark(first.file, second.file)
	want := x509.NewCertPool()
	want.AddCert(first.cert)
	want.AddCert(second.cert)
	if !first.load(t).Pool().Equal(want) {
		t.Error("not both CAs were read")
	}
}

// A client certificate replaces a password and is optional if passwords exist. Open routes need
// neither. A replaced CA is rejected even on existing connections.
func TestClientCertificates(t *testing.T) {
	ours, theirs := newAuthority(t, "ours"), newAuthority(t, "theirs")
	own := newCertificate(t, filepath.Join(t.TempDir(), "tls"), 90*day).load(t)
	guard := auth.New(auth.Config{Clients: ours.load(t)}, slog.New(slog.DiscardHandler))
	f := open(t, hello, func(_ *API, s *Shared) { s.Auth, s.Certificate = guard, own })
	_, addr := address(f, 0)
	newClient := func(shows *tls.Certificate) func(path, password string) int {
		config := &tls.Config{InsecureSkipVerify: true}
		if shows != nil { // even if the server lists other CAs
			config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return shows, nil }
		}
		transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}
		t.Cleanup(transport.CloseIdleConnections)
		return func(path, password string) int {
			r, err := http.NewRequest(http.MethodGet, "https://"+addr+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			if password != "" {
				r.SetBasicAuth("ann", password)
			}
			response, err := (&http.Client{Transport: transport}).Do(r)
			if err != nil {
				return 0
			}
			_, _ = io.Copy(io.Discard, response.Body)
			_ = response.Body.Close()
			return response.StatusCode
		}
	}
	member, foreigner, nobody := newClient(ours.client(t)), newClient(theirs.client(t)), newClient(nil)
	check := func(when string, got, want int) {
		t.Helper()
		if got != want {
			t.Errorf("%s: %d, want %d", when, got, want)
		}
	}
	check("with a certificate", member("/", ""), 200)
	check("with another authority's", foreigner("/", ""), 0)
	check("with none", nobody("/", ""), 401)
	check("with none, what is open", nobody("/health", ""), 200)
	guard.Set(auth.Config{Clients: ours.load(t), Users: map[string]string{"ann": "right"}})
	check("with a password instead", nobody("/", "right"), 200)
	check("with a wrong one", nobody("/", "wrong"), 401)
	check("with a certificate, where there are passwords", member("/", ""), 200)
	guard.Set(auth.Config{Clients: theirs.load(t)})
	check("with that of an authority that was replaced", member("/", ""), 401)
	check("with that of the new one", foreigner("/", ""), 200)
}

// What holds no certificates is no authority.
func TestInvalidClientCAFile(t *testing.T) {
	key := newCertificate(t, filepath.Join(t.TempDir(), "tls"), day).key
	empty := filepath.Join(t.TempDir(), "empty")
	if err := os.WriteFile(empty, []byte("none"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{key, empty, "nowhere"} {
		if got, err := auth.LoadClientCAs(file); err == nil {
			t.Errorf("%s: %v", file, got)
		}
	}
}
