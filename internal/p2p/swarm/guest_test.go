package swarm

import (
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// crowdedGater closes one connection before its handshake and one after it, as the limits per address do.
type crowdedGater struct {
	*Gater
	accepted, secured atomic.Bool
}

func (g *crowdedGater) InterceptAccept(network.ConnMultiaddrs) bool { return g.accepted.Swap(true) }

func (g *crowdedGater) InterceptSecured(network.Direction, peer.ID, network.ConnMultiaddrs) bool {
	return g.secured.Swap(true)
}

func TestGuestRetriesAtTheLimit(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	secret := newSecret()
	member, err := libp2p.New(libp2p.PrivateNetwork(secret), libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"),
		libp2p.ForceReachabilityPrivate(), libp2p.ConnectionGater(&crowdedGater{Gater: NewGater()}))
	if err != nil {
		t.Fatal(err)
	}
	defer member.Close()
	guest := openHost(t, secret)
	if err := ConnectAsGuest(t.Context(), guest, api.Member{ID: member.ID(), Addresses: member.Addrs()}); err != nil {
		t.Fatal(err)
	}
	if member.Network().Connectedness(guest.ID()) != network.Connected {
		t.Error("not connected")
	}
}
