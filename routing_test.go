package holdfast_test

import (
	"io"
	"net/http"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast"
	"github.com/holdfast-ipfs/holdfast/api"
)

// The routing API needs the gateway's credentials. Even with them, a private peer reveals neither its
// node nor its pins.
func TestRoutingOfAPrivatePeer(t *testing.T) {
	settings := quiet("private")
	settings["ipfs.gateway_listen"], settings["ipfs.gateway_auth"], settings["http.users"] = "/ip4/127.0.0.1/tcp/0", "true", "ann:secret"
	settings["ipfs.gateway_routing"], settings["ipfs.gateway_urls"] = "true", "https://gateway.example"
	p, _ := start(t, holdfast.Options{Dir: filepath.Join(t.TempDir(), "peer"), Settings: settings})
	pinned, err := api.DecodeCid("bafkqaaa")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Client().Pin(t.Context(), pinned, api.PinOptions{}); err != nil {
		t.Fatal(err)
	}
	id, err := p.Client().ID(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	browser := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	get := func(user, lookup string, status int) string {
		t.Helper()
		response, err := browser.Get("http://" + user + "127.0.0.1:" + path.Base(p.Addresses()["ipfs.gateway_listen"][0]) + "/routing/v1/" + lookup)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != status || strings.Contains(response.Header.Get("Cache-Control"), "public") ||
			strings.Contains(string(body), id.IPFS.ID.String()) {
			t.Errorf("%s: %s %v %s %v", lookup, response.Status, response.Header, body, err)
		}
		return string(body)
	}
	const ann = "ann:secret@"
	get("", "providers/"+pinned.String(), 401)
	get(ann, "peers/"+id.IPFS.ID.String(), 200)
	known := get(ann, "providers/"+pinned.String(), 200)
	unknown := get(ann, "providers/bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy", 200)
	if known != unknown || !strings.Contains(known, "/dns/gateway.example/tcp/443/tls/http") {
		t.Errorf("pinned: %s\nnot pinned: %s", known, unknown)
	}
}
