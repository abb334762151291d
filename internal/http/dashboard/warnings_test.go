package dashboard

import (
	"bytes"
	"io"
	"net/http"
	"net/url"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestWarningsAreShownAsText(t *testing.T) {
	const warning = "It keeps no expiry"
	f := newFixture(t)
	f.routes["POST /pins/{cid}"] = respond(api.Pin{Cid: testCid(1)})
	for pattern, serve := range f.routes {
		f.routes[pattern] = func(w http.ResponseWriter, r *http.Request) {
			w.Header().Add("X-Cluster-Warning", warning+markup)
			serve(w, r)
		}
	}
	pages := map[string]page{
		"pin":   f.post("/ui/pins/new", url.Values{"path": {testCid(1).String()}}),
		"unpin": f.post("/ui/pins/"+testCid(1).String()+"/unpin", nil),
		"list":  f.get("/ui/pins"),
	}
	f = newFixture(t)
	f.routes["POST /add"] = func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		respondAll(api.AddedOutput{Cid: testCid(1), Warning: warning + markup})(w, r)
	}
	pages["upload"] = f.send("POST", "/ui/upload", bytes.NewReader(uploadForm("file@a")), "Content-Type", formType)
	for name, p := range pages {
		if n := bytes.Count(p.Body.Bytes(), []byte(warning)); p.Code != http.StatusOK || n != 1 || p.has("<marquee") {
			t.Errorf("%s: status %d, with the warning %d times", name, p.Code, n)
		}
	}
}
