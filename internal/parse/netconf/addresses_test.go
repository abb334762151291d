package netconf

import (
	"testing"

	"github.com/multiformats/go-multiaddr"
)

func TestLocalName(t *testing.T) {
	for text, want := range map[string]bool{
		"/dns4/peer0/tcp/1": true, "/dns/Peer0./tcp/1": true, "/dns4/holdfast-0.holdfast-peers/tcp/1": true, "/dns6/a.svc.cluster.local/tcp/1": true,
		"/dns4/peer-0.example.org/tcp/1": false, "/dns4/example.xn--p1ai/tcp/1": false, "/ip4/10.0.0.1/tcp/1": false,
	} {
		if LocalName(multiaddr.StringCast(text)) != want {
			t.Errorf("%s: want %v", text, want)
		}
	}
}
