package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func TestFollowCheckWaitsOutTheRateLimit(t *testing.T) {
	for flag, succeeds := range map[string]bool{"--wait=false": false, "--wait": true} {
		var checks atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			switch {
			case r.URL.Path == "/capabilities":
				_ = json.NewEncoder(w).Encode(api.Capabilities{Routes: []api.RouteCapability{{Method: http.MethodPost, Path: "/follows/ipns/{follow}/check"}}})
			case checks.Add(1) == 1:
				w.WriteHeader(http.StatusTooManyRequests)
			default:
				_ = json.NewEncoder(w).Encode(api.Follow{State: api.FollowCurrent})
			}
		}))
		var out strings.Builder
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &out}}
		code := p.run(t.Context(), []string{"cluster-ctl", "--host", server.URL, "follow", "check", flag, "/ipns/docs.example.org"})
		server.Close()
		if (code == exitOK) != succeeds || checks.Load() == 0 {
			t.Errorf("%s: exit code %d after %d checks: %s", flag, code, checks.Load(), &out)
		}
	}
}
