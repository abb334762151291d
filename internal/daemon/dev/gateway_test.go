package dev

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"testing"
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
