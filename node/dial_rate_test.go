package node

import (
	"errors"
	"fmt"
	"testing"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/host/peerstore/pstoremem"
	"github.com/multiformats/go-multiaddr"
)

func TestOnlyMembersPassTheLimitsPerAddress(t *testing.T) {
	// This manager does not run, and the test only asks for permission, so nothing is dialled.
	peers := newPeerManager(Config{}, nil, "self")
	var members, others []peer.AddrInfo
	for i := range 24 {
		members = append(members, peer.AddrInfo{ID: peer.ID(fmt.Sprint("member", i))})
		others = append(others, peer.AddrInfo{ID: peer.ID(fmt.Sprint("other", i))})
	}
	peers.setMembers(members)
	for _, dir := range []network.Direction{network.DirInbound, network.DirOutbound} {
		for addr, limit := range map[string]int{"/ip4/192.0.2.1/tcp/%d": 8, "/ip6/2001:db8::%d/udp/4001/quic-v1": 16,
			"/ip4/198.51.100.7/tcp/%d": len(others)} { // allowlisted, so only the rate applies
			resources := hostOf(t, peers).Network().ResourceManager()
			admitted := func(nodes []peer.AddrInfo) (n int) {
				for i, node := range nodes {
					scope, err := resources.OpenConnection(dir, false, multiaddr.StringCast(fmt.Sprintf(addr, i+1)))
					if err == nil && scope.SetPeer(node.ID) == nil {
						n++
					} else if err == nil {
						scope.Done()
					}
				}
				return n
			}
			if m, o := admitted(members), admitted(others); m != len(members) || o < limit/2 || o > limit {
				t.Errorf("%s, %s: %d members and %d others were admitted", addr, dir, m, o)
			}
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
	h, err := peers.hostOption([]string{"/ip4/198.51.100.0/ipcidr/24", "not an address"})(id, store, libp2p.NoListenAddrs, libp2p.DefaultResourceManager)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	return h
}
