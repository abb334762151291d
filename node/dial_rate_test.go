package node

import (
	"errors"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/host/peerstore/pstoremem"
	"github.com/multiformats/go-multiaddr"
)

func TestOnlyDialsToMembersPassTheRateLimit(t *testing.T) {
	addrs := func(text string) []multiaddr.Multiaddr { return []multiaddr.Multiaddr{multiaddr.StringCast(text)} }
	// This manager does not run, and the test only asks for permission, so nothing is dialled.
	peers := newPeerManager(Config{}, nil, "self")
	peers.setMembers([]peer.AddrInfo{{ID: "four", Addrs: addrs("/ip4/192.0.2.1/tcp/4001")}, {ID: "six", Addrs: addrs("/ip6/2001:db8::1/tcp/4001")},
		{ID: "named", Addrs: addrs("/dns4/member.invalid/tcp/4001")}, {ID: "relayed", Addrs: addrs("/ip4/192.0.2.5/tcp/4001/p2p-circuit")}})
	h := hostOf(t, peers)
	h.Peerstore().AddAddrs("named", addrs("/ip4/192.0.2.2/tcp/4001"), time.Hour)
	h.Peerstore().AddAddrs("four", addrs("/ip4/192.0.2.3/tcp/4001"), time.Hour)
	const attempts, burst = 100, 16
	admitted := func(dir network.Direction, addr string) (n int) {
		for range attempts {
			if scope, err := h.Network().ResourceManager().OpenConnection(dir, true, multiaddr.StringCast(addr)); err == nil {
				scope.Done()
				n++
			}
		}
		return n
	}
	for _, member := range []string{"/ip4/192.0.2.1/udp/4001/quic-v1", "/ip6/2001:db8::1/tcp/4001", "/ip4/192.0.2.2/tcp/4001"} {
		if out, in := admitted(network.DirOutbound, member), admitted(network.DirInbound, member); out != attempts || in < burst || in > 2*burst {
			t.Errorf("%s: %d dials and then %d inbound connections were admitted", member, out, in)
		}
	}
	peers.setMembers([]peer.AddrInfo{peers.memberSet()["four"], peers.memberSet()["relayed"]})
	for name, other := range map[string]string{"a former member": "/ip4/192.0.2.2/tcp/4001", "an address that the member did not announce": "/ip4/192.0.2.3/tcp/4001",
		"a non-member": "/ip4/192.0.2.4/tcp/4001", "a relay": "/ip4/192.0.2.5/tcp/4001"} {
		if out := admitted(network.DirOutbound, other); out > 2*burst {
			t.Errorf("%d dials to %s were admitted", out, name)
		}
	}
}

// hostOf returns a host that does not listen and has libp2p's connection rates, as Kubo's has.
func hostOf(t *testing.T, peers *peerManager) host.Host {
	key, _, keyErr := crypto.GenerateEd25519Key(nil)
	id, idErr := peer.IDFromPrivateKey(key)
	store, err := pstoremem.NewPeerstore()
	if err := errors.Join(keyErr, idErr, err, store.AddPrivKey(id, key)); err != nil {
		t.Fatal(err)
	}
	h, err := peers.buildHost(id, store, libp2p.NoListenAddrs, libp2p.DefaultResourceManager)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	return h
}
