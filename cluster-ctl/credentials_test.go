package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// The command has a surplus argument, so it fails before it connects to any address.
func TestUnencryptedCredentialsAreRefused(t *testing.T) {
	for line, refused := range map[string]bool{
		"--token t --host http://peer.example:9094":                                 true,
		"--token t --host HTTP://192.0.2.1":                                         true,
		"--basic-auth a:b --host /dns4/peer.example/tcp/80/http":                    true,
		"--token t --host https://a.example,http://b.example":                       true,
		"--token t --host http://localhost.example":                                 true,
		"--token t --host http://peer.example --force-http":                         false,
		"--token t --host http://peer.example --enc json":                           true,
		"--host http://peer.example":                                                false,
		"--token t --host peer.example:9094":                                        false,
		"--token t --host /dns4/peer.example/tcp/443":                               false,
		"--token t --host /dns4/peer.example/tcp/443/tls/http":                      false,
		"--token t --host http://127.0.0.1:1,http://[::1]:1,http://localhost:1":     false,
		"--token t --host /ip4/127.0.0.1/tcp/1/http":                                false,
		"--token t --host /ip4/192.0.2.1/tcp/9098/p2p/" + fakePeers[0].id + "/http": false,
	} {
		var out, errOut strings.Builder
		p := &program{Screen: show.Screen{Out: &out, Err: &errOut}}
		p.run(t.Context(), strings.Fields("cluster-ctl "+line+" id surplus"))
		if got := errOut.String(); strings.Contains(got, "--force-http") != refused || strings.Contains(got, "takes no argument") == refused {
			t.Errorf("%s: %s", line, got)
		}
	}
}

// The context has ended, so no command connects to any address.
func TestUnencryptedCredentialsOfSourcesAreRefused(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for line, refused := range map[string]bool{
		"import-pins --from http://kubo.example --from-token s3cr3t":              true,
		"import-pins --from /dns4/kubo.example/tcp/5001 --from-token s3cr3t":      true,
		"import-pins --from http://ann:s3cr3t@kubo.example":                       true,
		"add http://ann:s3cr3t@files.example/a":                                   true,
		"--force-http import-pins --from http://kubo.example --from-token s3cr3t": false,
		"--force-http add http://ann:s3cr3t@files.example/a":                      false,
		"import-pins --from https://kubo.example --from-token s3cr3t":             false,
		"import-pins --from http://kubo.example":                                  false,
		"--token s3cr3t --host http://peer.example help":                          false,
	} {
		var out, errOut strings.Builder
		p := &program{Screen: show.Screen{Out: &out, Err: &errOut}}
		p.run(ctx, strings.Fields("cluster-ctl "+line))
		if got := errOut.String(); strings.Contains(got, "--force-http") != refused || strings.Contains(got, "s3cr3t") {
			t.Errorf("%s: %s", line, got)
		}
	}
}

// 'pin add' and 'pin rm' have a --key of their own, for --from.
func TestTLSKeyAfterTheCommand(t *testing.T) {
	var mu sync.Mutex
	var certificates int
	var idempotencyKey string
	cluster := newFakeCluster()
	handler := restapi.New(cluster, cluster, restapi.Config{})
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		certificates, idempotencyKey = len(r.TLS.PeerCertificates), r.Header.Get("Idempotency-Key")
		mu.Unlock()
		handler.ServeHTTP(w, r)
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	server.StartTLS()
	defer server.Close()
	own := server.TLS.Certificates[0]
	der, err := x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate[0]})
	key := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	id, dir := rawCid(t, "a").String(), t.TempDir()
	for name, content := range map[string]string{"cert": "\ufeff" + string(cert), "key": string(key),
		"both": string(cert) + "\ufeff" + string(key), "list": id} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for line, wantKey := range map[string]string{
		"pin add --ns --cert DIR/cert --key DIR/key " + id:                 "",
		"pin add --cert DIR/cert --key=DIR/key --from DIR/list":            "",
		"pin add --cert DIR/both --key DIR/both --from DIR/list":           "",
		"pin add --cert DIR/cert --key DIR/key --from DIR/list --key run1": "run1",
		"pin add --from DIR/list --key run2 --cert DIR/cert --key DIR/key": "run2",
		"--cert DIR/cert --key DIR/key pin add --from DIR/list --key run3": "run3",
		"pin add --cert DIR/both --from DIR/list --key run4":               "run4",
	} {
		var out strings.Builder
		p := &program{Screen: show.Screen{Out: &out, Err: &out}}
		args := strings.Fields("cluster-ctl --no-check-certificate --host " + server.URL + " " + strings.ReplaceAll(line, "DIR", dir))
		code := p.run(t.Context(), args)
		mu.Lock()
		// A file name as the idempotency key would make the cluster skip the lines of the next run.
		if code != exitOK || certificates != 1 || strings.Contains(idempotencyKey, dir) || wantKey != "" && idempotencyKey != wantKey {
			t.Errorf("%s: exit code %d, %d certificates, idempotency key %q: %s", line, code, certificates, idempotencyKey, out.String())
		}
		mu.Unlock()
	}
}

// The server's certificate is not in the file, because crypto/x509 reads that only once in a process.
func TestUntrustedServerWithHiddenRoots(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	block := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("other")}))
	file := filepath.Join(t.TempDir(), "roots.pem")
	t.Setenv("SSL_CERT_FILE", file)
	t.Setenv("AWS_ACCESS_KEY_ID", "a")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "b")
	for content, warns := range map[string]bool{block: false, "\ufeff" + block: true, block + "\ufeff" + block: true, "\ufeff# roots\n" + block: false} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, line := range []string{"id", "backup ls --cache-dir " + t.TempDir() + " --target s3:" + server.URL + "/bucket"} {
			var out strings.Builder
			p := &program{Screen: show.Screen{Out: &out, Err: &out}}
			p.run(t.Context(), strings.Fields("cluster-ctl --host "+server.URL+" "+line))
			if got := out.String(); !strings.Contains(got, "x509") || strings.Contains(got, "byte order mark") != warns {
				t.Errorf("%s with %q: %s", line, content, got)
			}
		}
	}
}
