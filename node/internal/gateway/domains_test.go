package gateway

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/site"
	"github.com/holdfast-ipfs/holdfast/internal/denylist"
)

func TestDomainCheck(t *testing.T) {
	store, root := siteWithRoutingPath(t)
	list := filepath.Join(t.TempDir(), "a.deny")
	if err := os.WriteFile(list, []byte("/ipns/denied.example\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	denied, err := denylist.Open([]string{list}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	content := api.Path("/ipfs/" + root)
	sites := map[string]site.Version{
		"/ipns/www.example":      {Path: content},
		"/ipns/denied.example":   {Path: content},
		"/ipns/via.example":      {Path: content, Via: []api.Path{"/ipns/denied.example"}},
		"/ipns/alias.example":    {Path: "/ipns/www.example/routing"},
		"/ipns/dangling.example": {Path: "/ipns/removed.example"},
		"/ipns/loop.example":     {Path: "/ipns/loop.example"},
	}
	followed := func(_ context.Context, name string) (site.Version, bool) {
		version, found := sites[name]
		return version, found
	}
	for _, c := range []struct {
		method, domain string
		trustless      bool
		want           int
	}{
		{domain: "www.example", want: 200},
		{domain: "WWW.Example.", want: 200},
		{domain: "www.example", trustless: true, want: 404},
		{domain: "www.example", method: http.MethodPost, want: 405},
		{domain: "sub.www.example", want: 404},
		{domain: "site.example", want: 404}, // it has only a DNSLink
		{domain: "denied.example", want: 404},
		{domain: "via.example", want: 404},
		{domain: "alias.example", want: 200},
		{domain: "dangling.example", want: 404},
		{domain: "loop.example", want: 404},
		{domain: "", want: 400},
		{domain: "192.0.2.1", want: 400},
		{domain: "www.example:443", want: 400},
		{domain: "/ipns/www.example", want: 400},
		{domain: "<b>.example", want: 400},
		{domain: "12D3KooWGRUVh7vKjCTiUzvEgYd9Z6DNxqVSqaGeFrMJyC8Mpnn5", want: 400},
	} {
		h, err := New(Config{Blocks: store, Names: oneDNSLink(t, root), Denied: denied, Trustless: c.trustless})
		if err != nil {
			t.Fatal(err)
		}
		gateway := site.Handler(followed, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { Serve(h, nil, w, r) }))
		response := httptest.NewRecorder()
		gateway.ServeHTTP(response, httptest.NewRequest(c.method, "http://site.example"+domainCheckPath+"?domain="+url.QueryEscape(c.domain), nil))
		if response.Code != c.want {
			t.Errorf("%+v: %d %s", c, response.Code, response.Body)
		}
	}
}
