package remote_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/test"

	"github.com/holdfast-ipfs/holdfast/node/remote"
)

// Besides commands, only the web UI and content are forwarded to the node.
func TestPages(t *testing.T) {
	k := newKubo(t, filepath.Join(t.TempDir(), "ipfs"), "127.0.0.1:0")
	k.run(t)
	at, err := url.Parse(k.url())
	ok(t, err)
	commands := httputil.NewSingleHostReverseProxy(at)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/api/v0/") {
			commands.ServeHTTP(w, r)
			return
		}
		_, _ = io.WriteString(w, "the node's page") // the client would notice a failure
	}))
	t.Cleanup(front.Close)
	n := reach(t, connect(t, remote.Config{URL: front.URL, Owner: test.RandPeerIDFatal(t)}))
	for path, status := range map[string]int{
		"/webui":                        http.StatusOK,
		"/webui/":                       http.StatusOK,
		"/ipfs/bafkqaaa":                http.StatusOK,
		"/ipns/docs.ipfs.tech/a":        http.StatusOK,
		"/":                             http.StatusNotFound,
		"/debug/vars":                   http.StatusNotFound,
		"/debug/pprof/goroutine":        http.StatusNotFound,
		"/debug/metrics/prometheus":     http.StatusNotFound,
		"/logs":                         http.StatusNotFound,
		"/ipfs/../debug/vars":           http.StatusNotFound,
		"/ipfs/%2e%2e/debug/vars":       http.StatusNotFound,
		"/ipfs%2F..%2Fdebug%2Fvars":     http.StatusNotFound,
		"/webui/../api/v0/config/show":  http.StatusNotFound,
		"//debug/vars":                  http.StatusNotFound,
		"/debug/../ipfs/../debug/pprof": http.StatusNotFound,
	} {
		resp := httptest.NewRecorder()
		n.WebUI().ServeHTTP(resp, httptest.NewRequest(http.MethodGet, path, nil))
		if resp.Code != status || (resp.Body.String() == "the node's page") != (status == http.StatusOK) {
			t.Errorf("%s answers %d %s", path, resp.Code, resp.Body)
		}
	}
}
