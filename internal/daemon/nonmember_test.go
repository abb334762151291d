package daemon

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/iplimit"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// stranger returns a non-member that is connected from the given address.
func (v *testPeer) stranger(t *testing.T, from string) host.Host {
	t.Helper()
	h, err := libp2p.New(libp2p.PrivateNetwork(v.secret), libp2p.Transport(tcp.NewTCPTransport), libp2p.Security(noise.ID, noise.New),
		libp2p.DisableRelay(), libp2p.ListenAddrStrings("/ip4/"+from+"/tcp/0"), libp2p.ResourceManager(nil))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	h.Peerstore().AddAddrs(v.at.ID, v.at.Addrs, peerstore.PermanentAddrTTL)
	return h
}

// Many non-members at one address, each with an unfinished request, block no join from any address.
func TestNonMembersCannotBlockJoins(t *testing.T) {
	slow.Test(t)
	v := startTestPeer(t)
	for range 200 {
		s, err := v.stranger(t, "127.0.0.2").NewStream(t.Context(), v.at.ID, api.JoinProtocol)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = s.Write([]byte{0, 0}) // it may already be evicted
	}
	guests := map[string]int{}
	for _, c := range v.daemon.host.Network().Conns() {
		guests[iplimit.AddressOf(c.RemoteMultiaddr()).String()]++
	}
	if n := guests["127.0.0.2/32"]; n == 0 || n > swarm.MaxGuestsPerAddress {
		t.Errorf("guests of the strangers' address: %v", guests)
	}
	for _, from := range []string{"127.0.0.1", "127.0.0.2"} {
		token, err := v.daemon.CreateToken(t.Context(), time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := join.ParseToken(token.Token)
		if err != nil {
			t.Fatal(err)
		}
		identity, err := datadir.NewIdentity()
		if err != nil {
			t.Fatal(err)
		}
		c := config.New()
		c.PeerName, c.ClusterListen = "joins from "+from, []string{"/ip4/" + from + "/tcp/0"}
		if err := join.ByToken(t.Context(), t.TempDir(), parsed, identity, c, api.Version{Version: "test"}); err != nil {
			t.Errorf("from %s: %v", from, err)
		}
	}
}

// A non-member's idle streams leave capacity for members.
func TestSilentStreamsOfGuests(t *testing.T) {
	v := startTestPeer(t)
	member := v.host(t)
	v.join(t, member)
	for range 8 {
		h := v.stranger(t, "127.0.0.2")
		if err := h.Connect(t.Context(), v.at); err != nil {
			t.Fatal(err)
		}
		for range 500 {
			if s, err := h.Network().NewStream(t.Context(), v.at.ID); err == nil {
				t.Cleanup(func() { _ = s.Reset() })
			}
		}
	}
	for range 20 {
		if _, err := rpc.NewClient(rpc.NewTransport(member)).ID(t.Context(), v.at.ID); err != nil {
			t.Errorf("a member is not heard: %v", err)
		}
	}
}
