package httpserver

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestOnlyOperatorsSeeServerPaths(t *testing.T) {
	const path = "/srv/peer/ipfs/pebbleds-packs/7.pack"
	const problem = "write " + path + ": no space left on device"
	customer := api.Caller{Namespace: "acme", Token: "t", Scopes: api.NewScopes(api.ScopeRead, api.ScopeAdd)}
	for name, test := range map[string]struct {
		handler http.HandlerFunc
		content bool
	}{
		"REST":    {handler: func(w http.ResponseWriter, _ *http.Request) { DenyREST(w, api.Errorf(api.CodeNoSpace, problem)) }},
		"proxy":   {handler: func(w http.ResponseWriter, _ *http.Request) { DenyKubo(w, api.Errorf(api.CodeInternal, problem)) }},
		"pinning": {handler: func(w http.ResponseWriter, _ *http.Request) { DenyPinning(w, api.Errorf(api.CodeConflict, problem)) }},
		"gateway": {handler: func(w http.ResponseWriter, _ *http.Request) { http.Error(w, problem, http.StatusNotFound) }},
		"copied": {handler: func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadGateway)
			_, _ = io.Copy(w, io.LimitReader(strings.NewReader(problem), 1<<10))
		}},
		"warning": {handler: func(w http.ResponseWriter, _ *http.Request) { w.Header().Add("X-Cluster-Warning", problem) }},
		"trailer": {handler: func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Trailer", "X-Stream-Error")
			_, _ = io.WriteString(w, "{}\n")
			w.Header().Set("X-Stream-Error", problem)
		}},
		"file": {content: true, handler: func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, problem) }},
		"a site's error page": {content: true, handler: func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Etag", `"bafkqaaa"`)
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, problem)
		}},
	} {
		for _, by := range []api.Caller{customer, {User: "admin"}} {
			var log bytes.Buffer
			s := &Server{shared: Shared{Unavailable: func() *api.Error { return nil }, Logger: slog.New(slog.NewTextHandler(&log, nil))}}
			s.SetHandler(test.handler)
			w := httptest.NewRecorder()
			s.ServeHTTP(w, httptest.NewRequestWithContext(api.WithCaller(t.Context(), by), http.MethodGet, "/", nil))
			resp := w.Result()
			got := w.Body.String() + resp.Header.Get("X-Cluster-Warning") + resp.Trailer.Get("X-Stream-Error")
			shown := test.content || by.Token == ""
			if strings.Contains(got, path) != shown || strings.Contains(log.String(), path) == shown || !strings.Contains(got, ": no space left") {
				t.Errorf("%s for %v: got %q, logged %q", name, by, got, &log)
			}
			if resp.ContentLength >= 0 && resp.ContentLength != int64(w.Body.Len()) {
				t.Errorf("%s: Content-Length is %d for %d bytes", name, resp.ContentLength, w.Body.Len())
			}
		}
	}
}

func TestWarningKeepsTheCustomersValues(t *testing.T) {
	const warning = `the pin has lost name="/backups/db"`
	w := httptest.NewRecorder()
	warn := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Add("X-Cluster-Warning", warning) })
	serveWithoutPaths(warn, slog.New(slog.DiscardHandler), w, httptest.NewRequest(http.MethodPost, "/pins", nil))
	if got := w.Header().Get("X-Cluster-Warning"); got != warning {
		t.Errorf("got %q", got)
	}
}
