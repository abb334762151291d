package webui

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/coreapi"
)

// The node has one of two web UI versions, and another page that must not be served.
func TestServe(t *testing.T) {
	node, err := core.NewNode(t.Context(), &core.BuildCfg{})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	kubo, err := coreapi.NewCoreAPI(node)
	if err != nil {
		t.Fatal(err)
	}
	put := func(text string) string {
		root, err := kubo.Unixfs().Add(t.Context(), files.NewMapDirectory(map[string]files.Node{"index.html": files.NewBytesFile([]byte(text))}))
		if err != nil {
			t.Fatal(err)
		}
		return root.String()
	}
	old, other, missing := put("<p>old web UI"), put("<p>anything"), "/ipfs/bafybeiciqeyipumpmhxzlxnbqdbbv6u5uij4hy4wax64dmj7kvrhusiq6y"
	newest := put("<p>web UI")
	for _, test := range []struct {
		method, path string
		versions     []string
		status       int
		want         string // in the body, or the redirect target
	}{
		{"GET", "/webui", []string{newest, old}, http.StatusFound, newest + "/"},
		{"GET", "/webui/", []string{newest, old}, http.StatusFound, newest + "/"},
		{"GET", newest + "/", []string{newest, old}, http.StatusOK, "web UI"},
		{"GET", old + "/index.html", []string{newest, old}, http.StatusOK, "old web UI"},
		{"GET", other + "/", []string{newest, old}, http.StatusNotFound, ""},
		{"GET", newest + "x/", []string{newest, old}, http.StatusNotFound, ""},
		{"POST", "/webui", []string{newest, old}, http.StatusMethodNotAllowed, ""},
		{"GET", "/webui", []string{missing}, http.StatusServiceUnavailable, "ipfs dag import"},
	} {
		handler, err := newHandler(node.Blocks, node.UnixFSPathResolver, test.versions)
		if err != nil {
			t.Fatal(err)
		}
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(test.method, test.path, nil))
		if w.Code != test.status || !strings.Contains(w.Body.String()+w.Header().Get("Location"), test.want) {
			t.Errorf("%s %s: %d %v %s", test.method, test.path, w.Code, w.Header(), w.Body)
		}
	}
}
