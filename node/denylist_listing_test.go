package node

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// A directory that is exempt from the rule for its files is listed, unless it has an index.html.
func TestGatewayListsDirectoryOfDeniedFiles(t *testing.T) {
	holder := start(t, testConfig(t))
	root := site(t, holder, []byte("denied"))
	sub := dirCid(t, holder, "/site/sub")
	root, sub = "/ipfs/"+root, "/ipfs/"+sub
	config := testConfig(t)
	config.GatewayFetch = false
	config.Denied = denying(t, root+"/*", "!"+root, "!"+root+"/sub", sub+"/*", "!"+sub)
	gateway := start(t, config).Gateway(readingFrom(holder))
	for path, want := range map[string]int{
		sub + "/":               http.StatusOK,
		sub + "/large.bin":      http.StatusGone,
		sub + "/index.html":     http.StatusGone,
		root + "/":              http.StatusGone,
		root + "?go-get=1":      http.StatusGone, // shows index.html without a redirect
		root + "/sub/":          http.StatusOK,
		root + "/sub/large.bin": http.StatusGone,
	} {
		for _, method := range []string{http.MethodGet, http.MethodHead} {
			w := httptest.NewRecorder()
			gateway.ServeHTTP(w, httptest.NewRequest(method, path, nil))
			if w.Code != want {
				t.Errorf("%s %s: %d, want %d: %.200s", method, path, w.Code, want, w.Body)
			}
		}
	}
}
