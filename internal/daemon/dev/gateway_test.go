package dev

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The gateway avoids a port that is in use, and requires the credentials that the APIs require.
func TestGateway(t *testing.T) {
	for users, want := range map[string]int{"": http.StatusOK, "ann:a-long-password": http.StatusUnauthorized} {
		shift := freeShift(t, 2)
		busy := fmt.Sprintf("127.0.0.1:%d", gatewayPort+shift)
		if l, err := net.Listen("tcp", busy); err == nil { // otherwise it is in use already
			defer l.Close()
		}
		c, err := New(Options{Peers: 2, Dir: t.TempDir(), Shift: shift, Gateway: true, Logger: slog.New(slog.DiscardHandler),
			Environment: func(name string) (string, bool) { return users, name == "CLUSTER_HTTP_USERS" && users != "" }})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		err = c.Run(ctx, func(peers []Peer) {
			defer stop()
			for k, p := range peers {
				if p.Gateway == "http://"+busy || !slices.Equal(c.cfgs[k].GatewayURLs, []string{peers[0].Gateway}) {
					t.Errorf("%s: gateway %s, ipfs.gateway_urls %v", p.Name, p.Gateway, c.cfgs[k].GatewayURLs)
					return
				}
				response, err := http.Get(p.Gateway + "/ipfs/bafkqaaa")
				if err != nil {
					t.Error(err)
					return
				}
				if response.Body.Close(); response.StatusCode != want {
					t.Errorf("%s with users %q: status %d, want %d", p.Name, users, response.StatusCode, want)
				}
			}
		})
		if stop(); err != nil {
			t.Fatal(err)
		}
	}
}

// The peers are private, so the gateway is closed to other machines, and to all once the cluster has a user.
func TestGatewayOfAPrivateCluster(t *testing.T) {
	p := runPeers(t, Options{Peers: 1, Dir: t.TempDir(), Shift: freeShift(t, 1), Gateway: true,
		Environment: func(string) (string, bool) { return "", false }})[0]
	want := func(status int, header ...string) http.Header {
		t.Helper()
		r := must(http.NewRequest(http.MethodGet, p.Gateway+"/ipfs/bafkqaaa", nil))(t)
		if len(header) > 0 {
			r.Header.Set(header[0], header[1])
		}
		response := must(http.DefaultTransport.RoundTrip(r))(t)
		if response.Body.Close(); response.StatusCode != status {
			t.Errorf("%q: status %d, want %d", header, response.StatusCode, status)
		}
		return response.Header
	}
	want(http.StatusOK, "Origin", "http://localhost:5173")
	want(http.StatusForbidden, "Origin", "https://page.example")
	want(http.StatusForbidden, "X-Forwarded-For", "192.0.2.1")
	users := api.SettingsChange{Set: map[string]string{"http.users.ann": "password"}}
	eventually(t, "the user is stored", func() bool {
		_, err := connectAs(t, p, api.Token{}).ChangeSettings(t.Context(), users)
		return err == nil
	})
	want(http.StatusUnauthorized)
	if caching := want(http.StatusOK, "Authorization", "Bearer ann:password").Get("Cache-Control"); !strings.HasPrefix(caching, "private, max-age") {
		t.Errorf("a shared cache may keep the content: %q", caching)
	}
}
