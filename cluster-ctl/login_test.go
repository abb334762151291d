package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// loginTest is a user with an empty configuration directory, and servers that record who calls them.
type loginTest struct {
	*testing.T
	path string
	mu   sync.Mutex
	last string // the server and the credentials of the last request
}

func newLoginTest(t *testing.T) *loginTest {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "CLUSTER_") {
			t.Setenv(name, "") // restores it afterwards
			os.Unsetenv(name)
		}
	}
	return &loginTest{T: t, path: filepath.Join(t.TempDir(), "logins.json")}
}

func (l *loginTest) server(name string, start func(*httptest.Server)) *httptest.Server {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		who := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		if user, password, ok := r.BasicAuth(); ok {
			who = user + ":" + password
		}
		if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
			who += "certificate"
		}
		l.swap(name + "/" + who)
		if w.Header().Set("Content-Type", "application/json"); strings.HasSuffix(who, "wrong") || strings.HasSuffix(who, "-exact ") {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"code":401,"message":"Unauthorized"}`)
			return
		}
		fmt.Fprint(w, `{"version":"1"}`)
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	start(server)
	l.Cleanup(server.Close)
	return server
}

func (l *loginTest) swap(request string) (last string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	last, l.last = l.last, request
	return last
}

// run checks the exit code and the last request of a command line, and returns its output.
func (l *loginTest) run(line, stdin string, code int, request string) string {
	l.Helper()
	var out strings.Builder
	p := &program{in: strings.NewReader(stdin), loginsPath: l.path, Screen: show.Screen{Out: &out, Err: &out}}
	got := p.run(l.Context(), strings.Fields("cluster-ctl "+line))
	if last := l.swap(""); got != code || last != request || strings.Contains(out.String(), "s3cr3t") {
		l.Errorf("%s: exit %d and request %q, want %d and %q: %s", line, got, last, code, request, &out)
	}
	return out.String()
}

func TestLoginSwitchAndLogout(t *testing.T) {
	l := newLoginTest(t)
	a, b := l.server("a", (*httptest.Server).Start).URL, l.server("b", (*httptest.Server).Start).URL
	l.run("login a --host "+a, "\ufeffs3cr3t\r\n", 0, "a/s3cr3t")
	l.run("login b --user ann -l "+b, "s3cr3t: \n", 0, "b/ann:s3cr3t: ")
	l.run("version", "", 0, "b/ann:s3cr3t: ")
	l.run("version --cluster a", "", 0, "a/s3cr3t")
	l.run("login a", "", 0, "")
	l.run("version", "", 0, "a/s3cr3t")
	l.run("login --enc json", "", 0, "")
	if got := l.run("login", "", 0, ""); got != "a | "+a+" | current\nb | "+b+"\n" {
		t.Errorf("list: %q", got)
	}
	l.run("logout", "", 0, "")
	l.run("logout", "", 1, "") // b did not become current
	l.run("logout b", "", 0, "")
	if data, err := os.ReadFile(l.path); err != nil || strings.Contains(string(data), "s3cr3t") {
		t.Errorf("after logout: %s, %v", data, err)
	}
}

func TestCurrentLoginChoosesNoNode(t *testing.T) {
	l := newLoginTest(t)
	a := l.server("a", (*httptest.Server).Start).URL
	l.run("login a --host "+a, "s3cr3t", 0, "a/s3cr3t")
	unpin := "ipfs unpin " + sumOf(nil).String()
	for _, line := range []string{"ipfs pins", unpin, "import-pins --from-node",
		"ipfs gc --local", "status --local", "recover --local", "workers --local"} {
		if out := l.run(line, "", 1, ""); !strings.Contains(out, "--host") {
			t.Errorf("%s: %s", line, out)
		}
	}
	l.run("--cluster a "+unpin, "", 0, "a/s3cr3t")
	l.run("--host "+a+" "+unpin, "", 0, "a/")
}

func TestLoginPrecedence(t *testing.T) {
	l := newLoginTest(t)
	a, b := l.server("a", (*httptest.Server).Start).URL, l.server("b", (*httptest.Server).Start).URL
	l.run("login a --host "+a, "s3cr3t", 0, "a/s3cr3t")
	l.run("version --basic-auth bob:x", "", 0, "a/bob:x")
	l.run("version --token=", "", 0, "a/")
	l.run("version -l "+b, "", 0, "b/")
	l.run("version --cluster a --host "+a, "", 0, "a/s3cr3t")
	l.run("version --cluster a --host "+b+","+a, "", 1, "")
	t.Setenv("CLUSTER_CTL_CLUSTER", "missing")
	l.run("version", "", 1, "")
	t.Setenv("CLUSTER_CTL_CLUSTER", "a")
	l.run("version --host "+b, "", 0, "b/")
	t.Setenv("CLUSTER_TOKEN", "other")
	l.run("version", "", 0, "a/other")
	t.Setenv("CLUSTER_CTL_CLUSTER", "")
	t.Setenv("CLUSTER_CTL_HOST", b)
	l.run("version", "", 0, "b/other")
	l.run("version --cluster a", "", 1, "")
	if out := l.run("login a", "", 0, ""); !strings.Contains(out, "CLUSTER_CTL_HOST overrides") || !strings.Contains(out, a) {
		t.Errorf("switch: %s", out)
	}
}

func TestLoginDoesNotSendAnotherClustersCredentials(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users")
	if err := os.WriteFile(file, []byte("root:local"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, v := range []struct{ name, value, sent string }{
		{"CLUSTER_TOKEN", "local", "local"}, {"CLUSTER_CREDENTIALS", "root:local", "root:local"}, {"CLUSTER_CREDENTIALS_FILE", file, "root:local"},
	} {
		t.Run(v.name, func(t *testing.T) {
			l := newLoginTest(t)
			a := l.server("a", (*httptest.Server).Start).URL
			t.Setenv(v.name, v.value)
			l.run("login a --host "+a, "", 0, "a/")
			l.run("login a --basic-auth ann:s3cr3t --host "+a, "", 0, "a/ann:s3cr3t")
			l.run("login a --host "+a, "s3cr3t", 0, "a/s3cr3t")
			if out := l.run("version", "", 1, ""); !strings.Contains(out, v.name) || !strings.Contains(out, "'--cluster a'") {
				t.Errorf("no cause or remedy: %s", out)
			}
			l.run("version --cluster a", "", 0, "a/"+v.sent)
			os.Unsetenv(v.name)
			l.run("version", "", 0, "a/s3cr3t")
			t.Setenv("CLUSTER_TOKEN", "s3cr3t")
			l.run("version", "", 0, "a/s3cr3t")
		})
	}
}

func TestLoginWithBadInputChangesNothing(t *testing.T) {
	l := newLoginTest(t)
	a := l.server("a", (*httptest.Server).Start).URL
	l.run("login a --host "+a, "s3cr3t", 0, "a/s3cr3t")
	before, _ := os.ReadFile(l.path)
	l.run("login a --host "+a, "wrong", 2, "a/wrong")
	for _, stdin := range []string{"", "s3cr3t\nmore", "s3cr3t\xe9", strings.Repeat("x", maxSecretBytes+1)} {
		l.run("login a --user ann --host "+a, stdin, 1, "")
	}
	for _, line := range []string{"login b", "login " + a, "login --host " + a, "login a s3cr3t", "login a --token s3cr3t",
		"login a --user ann:s3cr3t --host " + a, "login a --namespace acme --host " + a, "logout b", "logout --cluster=", "version --cluster=",
		"login a --host " + strings.Replace(a, "//", "//ann:s3cr3t@", 1)} {
		l.run(line, "new", 1, "")
	}
	if after, _ := os.ReadFile(l.path); string(after) != string(before) {
		t.Errorf("the file became %s", after)
	}
	if err := os.WriteFile(l.path, before[:len(before)-3], 0o600); err != nil {
		t.Fatal(err)
	}
	if out := l.run("version", "", 1, ""); !strings.Contains(out, l.path) {
		t.Errorf("a truncated file: %s", out)
	}
	l.run("pin add --help", "", 0, "")
	l.run("version --host "+a, "", 0, "a/")
}

func TestLoginKeepsTLSOptions(t *testing.T) {
	l := newLoginTest(t)
	server := l.server("a", (*httptest.Server).StartTLS)
	own := server.TLS.Certificates[0]
	key, err := x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	pair := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate[0]}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	if err := os.WriteFile("ann.pem", pair, 0o600); err != nil {
		t.Fatal(err)
	}
	l.run("login a --cert ann.pem --no-check-certificate --host "+server.Listener.Addr().String(), "", 0, "a/certificate")
	t.Chdir(t.TempDir())
	t.Setenv("CLUSTER_FORCE_HTTP", "true")
	l.run("version", "", 0, "a/certificate")
	l.run("version --token other", "", 0, "a/other")
}

func TestLoginIgnoresStraySpaces(t *testing.T) {
	l := newLoginTest(t)
	a := l.server("a", (*httptest.Server).Start).URL
	l.run("login a --host "+a, "s3cr3t \r\n \r\n", 0, "a/s3cr3t")
	l.run("login a --user ann --host "+a, "s3cr3t \n \n", 0, "a/ann:s3cr3t ") // the peer accepts it with the space
	l.run("login a --user ann --host "+a, "s3cr3t-exact \n", 0, "a/ann:s3cr3t-exact")
	l.run("version", "", 0, "a/ann:s3cr3t-exact")
}
