package node

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	sites "github.com/holdfast-ipfs/holdfast/internal/content/site"
)

func TestGatewayServesSites(t *testing.T) {
	holder := start(t, testConfig(t))
	root := "/ipfs/" + site(t, holder, []byte("content"))
	key, _ := api.ParseIPNSName(holder.ID().String())
	published := "/ipfs/" + rawBlock(t, []byte("the parent of a site")).Cid().String()
	t.Setenv("IPFS_NS_MAP", "link.example:"+key+"/sub")
	config := testConfig(t)
	config.GatewayFetch = false
	config.Denied = denying(t, "/ipns/denied.example", published+"/www/sub/large.bin")
	versions := map[string]sites.Version{
		key:                    {Path: api.Path(root), TTL: time.Hour},
		"/ipns/site.example":   {Path: api.Path(root), TTL: time.Minute},
		"/ipns/denied.example": {Path: api.Path(root)},
		"/ipns/alias.example":  {Path: "/ipns/denied.example"},
		"/ipns/loop.example":   {Path: "/ipns/loop.example"},
		"/ipns/part.example":   {Path: api.Path(root), Via: []api.Path{api.Path(published + "/www")}},
	}
	gateway := sites.Handler(func(_ context.Context, name string) (sites.Version, bool) {
		version, found := versions[name]
		return version, found
	}, start(t, config).Gateway(readingFrom(holder)))
	const file = "/sub/large.bin"
	for url, want := range map[string]int{
		"127.0.0.1" + key + file:                       http.StatusOK,
		key[len("/ipns/"):] + ".ipns.localhost" + file: http.StatusOK,
		"Site.Example:8080" + file:                     http.StatusOK,
		"site-example.ipns.localhost" + file:           http.StatusOK,
		"link.example/large.bin":                       http.StatusOK,
		"site.example/absent":                          http.StatusNotFound,
		"denied.example" + file:                        http.StatusGone,
		"alias.example" + file:                         http.StatusGone,
		"part.example" + file:                          http.StatusGone,
		"part.example/?format=tar":                     http.StatusGone,
		"loop.example" + file:                          http.StatusInternalServerError,
	} {
		w := httptest.NewRecorder()
		gateway.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://"+url, nil))
		cache := w.Header().Get("Cache-Control")
		if w.Code != want || want == http.StatusOK && (w.Body.String() != "content" || cache != "public, max-age=60") {
			t.Errorf("%s: %d, want %d; %q: %.200s", url, w.Code, want, cache, w.Body)
		}
	}
}
