package client_test

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

func TestCredentialsAreNotSentInTheClear(t *testing.T) {
	for addr, refused := range map[string]bool{
		"http://peer.example": true, "peer.example:9094": true, "/ip4/192.0.2.1/tcp/9094": true, "http://localhost.example": true,
		"https://peer.example": false, "/dns4/peer.example/tcp/443/tls/http": false, "/unix/run/api.sock": false,
		"http://127.0.0.1:1": false, "http://[::1]:1": false, "localhost:1": false,
		"/ip4/192.0.2.1/tcp/9098/p2p/12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA": false,
	} {
		for _, config := range []client.Config{{Token: "t"}, {User: "ann", Password: "p"}} {
			config.Addrs = []string{client.DefaultAddr, addr}
			if _, err := client.New(config); (err != nil) != refused || refused && api.CodeOf(err) != api.CodeInvalid {
				t.Errorf("%s: %v", addr, err)
			}
			config.ForceHTTP = true
			if _, err := client.New(config); err != nil {
				t.Errorf("%s with ForceHTTP: %v", addr, err)
			}
		}
		if _, err := client.New(client.Config{Addrs: []string{addr}}); err != nil {
			t.Errorf("%s without credentials: %v", addr, err)
		}
	}
}
