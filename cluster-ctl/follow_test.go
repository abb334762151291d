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

func TestFollowShowsWhatItWaitsFor(t *testing.T) {
	var calls atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.URL.Path == "/capabilities":
			_ = json.NewEncoder(w).Encode(api.Capabilities{Routes: []api.RouteCapability{
				{Method: http.MethodPost, Path: "/follows/ipns/{follow}/check"}, {Method: http.MethodGet, Path: "/follows/ipns/{follow}"}}})
		case calls.Add(1) == 1:
			_ = json.NewEncoder(w).Encode(api.Follow{FollowSpec: api.FollowSpec{Name: "/ipns/docs.example.org"}, State: api.FollowFetching,
				Waiting: &api.FollowWait{Cid: rawCid(t, "next"), Copies: 1, Needed: 2}})
		default:
			_ = json.NewEncoder(w).Encode(api.Follow{State: api.FollowCurrent})
		}
	}))
	defer server.Close()
	var out strings.Builder
	p := &program{Screen: show.Screen{Out: &out, Err: &out, Terminal: true, ErrColumns: func() int { return 120 }}}
	code := p.run(t.Context(), []string{"cluster-ctl", "--host", server.URL, "follow", "check", "--wait", "/ipns/docs.example.org"})
	if code != exitOK || !strings.Contains(out.String(), "1 of 2 copies") {
		t.Errorf("exit code %d: %q", code, &out)
	}
}
