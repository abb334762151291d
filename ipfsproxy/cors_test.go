package ipfsproxy

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// Same-origin requests are treated like requests from programs; cross-origin requests are not.
func TestOwnPages(t *testing.T) {
	behind, cluster := newKubo(t), newFakeCluster()
	server := httptest.NewServer(New(Deps{Service: cluster, Replacements: cluster, Adder: kuboAdder{behind.api}, Node: behind.handler}, Config{}))
	defer server.Close()
	const browser = "Mozilla/5.0"
	for _, target := range []string{"/api/v0/pin/ls?type=recursive", "/api/v0/id"} {
		for _, test := range []struct {
			header http.Header
			want   int
		}{
			{http.Header{"Origin": {server.URL}, "User-Agent": {browser}}, 200},
			{http.Header{"Referer": {server.URL + "/webui/"}, "User-Agent": {browser}}, 200},
			{http.Header{"Origin": {server.URL}, "Referer": {server.URL + "/"}}, 200},
			{http.Header{"Origin": {server.URL}, "Referer": {"http://example.com/"}}, 403},
			{http.Header{"Origin": {"http://example.com"}, "Referer": {server.URL + "/"}}, 403},
			{http.Header{"Origin": {"null"}}, 403},
			{http.Header{"User-Agent": {browser}}, 403},
		} {
			if got := send(t, server, http.MethodPost, target, test.header, nil); got.status != test.want {
				t.Errorf("%s %v: got %d, want %d", target, test.header, got.status, test.want)
			}
		}
	}
}
