package announce

import (
	"testing"

	"github.com/ipfs/kubo/core"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p-kad-dht/dual"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
	"github.com/multiformats/go-multiaddr"
)

type hostAt struct {
	host.Host
	addrs []multiaddr.Multiaddr
}

func (h *hostAt) Addrs() []multiaddr.Multiaddr { return h.addrs }

// Kubo's provider discards keys while the node has no public address, so the Backlog must keep them.
func TestOfflineWithoutPublicAddress(t *testing.T) {
	network, err := mocknet.FullMeshConnected(2)
	if err != nil {
		t.Fatal(err)
	}
	defer network.Close()
	h, server := &hostAt{network.Hosts()[0], addrs(inLAN)}, network.Hosts()[1].ID()
	both, err := dual.New(h, dual.DHTOption(dht.DisableAutoRefresh()), dual.WanDHTOption(dht.RoutingTablePeerDiversityFilter(nil)))
	if err != nil {
		t.Fatal(err)
	}
	defer both.Close()
	if added, err := both.WAN.RoutingTable().TryAddPeer(server, true, false); !added {
		t.Fatal(err)
	}
	var reach Reach
	kubo, noMember := &core.IpfsNode{PeerHost: h, DHT: both}, func(peer.ID) bool { return false }
	if reach.Online(t.Context(), kubo, noMember) {
		t.Error("online with a private address")
	}
	if h.addrs = addrs(inLAN, viaRelay); !reach.Online(t.Context(), kubo, noMember) {
		t.Error("offline with a relay")
	}
	if !Gather(kubo, noMember).connected || Gather(kubo, func(id peer.ID) bool { return id == server }).connected {
		t.Error("only an outsider connects a node to the public DHT")
	}
}
