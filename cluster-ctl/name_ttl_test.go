package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func TestTTLBeyondTheLifetime(t *testing.T) {
	for ttl, warned := range map[int64]bool{3600: false, 72 * 3600: true} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if r.URL.Path == "/capabilities" {
				_, _ = io.WriteString(w, `{"routes":[{"method":"POST","path":"/owned-names/{label}/publish","parameters":["path","lifetime"]}]}`)
				return
			}
			_ = json.NewEncoder(w).Encode(api.OwnedName{Label: "www", TTLSeconds: ttl, LifetimeSeconds: 3600})
		}))
		var errOut strings.Builder
		p := &program{Screen: show.Screen{Out: io.Discard, Err: &errOut}}
		code := p.run(t.Context(), []string{"cluster-ctl", "--host", server.URL, "name", "publish", "--lifetime", "1h", "www", rawCid(t, "site").String()})
		server.Close()
		if code != exitOK || strings.Contains(errOut.String(), "TTL of www is 3d, but its records are valid for only 1h") != warned {
			t.Errorf("a TTL of %d s: exit code %d, %q", ttl, code, errOut.String())
		}
	}
}
