package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// TestCredentialsFromFile runs cluster-ctl as it runs in a container.
func TestCredentialsFromFile(t *testing.T) {
	var user, password string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ = r.BasicAuth()
		w.WriteHeader(http.StatusNoContent)
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(file, []byte("admin:a:b,other:c\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("CLUSTER_FORCE_HTTP", "true")
	run := func(path string) (int, string) {
		t.Setenv("CLUSTER_CREDENTIALS_FILE", path)
		var out bytes.Buffer
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &out}}
		return p.run(t.Context(), []string{"cluster-ctl", "--host", server.URL, "health"}), out.String()
	}
	if code, out := run(file); code != 0 || user != "admin" || password != "a:b" {
		t.Errorf("exit %d, user %q, password %q: %s", code, user, password, out)
	}
	if code, out := run(file + "x"); code != 1 || !strings.Contains(out, "CLUSTER_CREDENTIALS_FILE") {
		t.Errorf("without the file: exit %d: %s", code, out)
	}
	t.Setenv("CLUSTER_CREDENTIALS", "")
	if code, out := run(file); code != 0 || user != "" || !strings.Contains(out, "CLUSTER_CREDENTIALS_FILE is ignored") {
		t.Errorf("beside an empty variable: exit %d, user %q: %s", code, user, out)
	}
}

// TestClientCertificate presents a client certificate to a peer that requires one.
func TestClientCertificate(t *testing.T) {
	succeeded := 0
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		succeeded = len(r.TLS.PeerCertificates)
		w.WriteHeader(http.StatusNoContent)
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	server.StartTLS()
	defer server.Close()
	own := server.TLS.Certificates[0]
	key, err := x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "ann.pem")
	both := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate[0]}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	if err := os.WriteFile(file, both, 0o600); err != nil {
		t.Fatal(err)
	}
	run := func(flags ...string) (int, string) {
		var out bytes.Buffer
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &out}}
		address := strings.TrimPrefix(server.URL, "https://")
		host, port, _ := strings.Cut(address, ":")
		return p.run(t.Context(), append([]string{"cluster-ctl", "--host", "/ip4/" + host + "/tcp/" + port, "--no-check-certificate"}, append(flags, "health", "alive")...)), out.String()
	}
	if code, out := run("--cert", file); code != 0 || succeeded != 1 {
		t.Errorf("exit %d, %d certificates shown: %s", code, succeeded, out)
	}
	if code, out := run("--key", file); code != 1 || !strings.Contains(out, "--cert") {
		t.Errorf("a key alone: exit %d: %s", code, out)
	}
	if code, out := run("--cert", file+"x"); code != 1 || !strings.Contains(out, "--cert") {
		t.Errorf("no file: exit %d: %s", code, out)
	}
}

func TestAddressesAndCredentialsAsTyped(t *testing.T) {
	var password string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ = r.BasicAuth()
		w.WriteHeader(http.StatusNoContent)
	}))
	defer server.Close()
	run := func(host string) (int, string) {
		var out bytes.Buffer
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &out}}
		return p.run(t.Context(), []string{"cluster-ctl", "--force-http", "--host", host, "health"}), out.String()
	}
	hostPort := strings.TrimPrefix(server.URL, "http://")
	for _, host := range []string{"http://ann:s3cr3t/x@" + hostPort, "http://ann:s3cr3t,x@" + hostPort, "http://" + hostPort + "/s3cr3t@" + hostPort, "ann:s3cr3t@" + hostPort, "ann:s3cr3t"} {
		if code, out := run(host); code != 1 || strings.Contains(out, "s3cr3t") {
			t.Errorf("%s: exit %d: %s", host, code, out)
		}
	}
	file := filepath.Join(t.TempDir(), "ann:s3cr3t")
	t.Setenv("CLUSTER_CREDENTIALS_FILE", file)
	if code, out := run(hostPort); code != 1 || strings.Contains(out, "s3cr3t") {
		t.Errorf("a password in place of a path: exit %d: %s", code, out)
	}
	if err := os.WriteFile(file, []byte("# users\r\nann:one,\r\nbob:two\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out := run(hostPort); code != 0 || password != "one" {
		t.Errorf("exit %d, password %q: %s", code, password, out)
	}
}
