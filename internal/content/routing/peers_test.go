package routing

import (
	"fmt"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
)

func TestRecordsOmitAddressesForMembers(t *testing.T) {
	var node peer.AddrInfo
	for _, text := range []string{"/dns4/peer0/tcp/1", "/ip4/10.0.0.1/tcp/1", "/ip4/11.0.0.1/tcp/1"} {
		node.Addrs = append(node.Addrs, multiaddr.StringCast(text))
	}
	for filter, want := range map[bool][]multiaddr.Multiaddr{false: node.Addrs[1:], true: node.Addrs[2:]} {
		r := router{Deps: Deps{FilterPrivate: filter}}
		if got := r.peerRecord(node, protocolBitswap).Addrs; fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("with the filter %v: got %v, want %v", filter, got, want)
		}
	}
}
