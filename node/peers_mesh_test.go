package node

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/relay"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// A private node has no circuits with or through nodes that it merely admits.
func TestPrivateNodeAcceptsOnlyCircuitsOfMembers(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	open := func(listen libp2p.Option) host.Host {
		h, err := libp2p.New(listen, libp2p.EnableRelay(), libp2p.ForceReachabilityPrivate())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = h.Close() })
		return h
	}
	via, other, config := open(libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0")), open(libp2p.NoListenAddrs), testConfig(t)
	service, err := relay.New(via, relay.WithInfiniteLimits())
	if err != nil {
		t.Fatal(err)
	}
	defer service.Close()
	config.Admit = []peer.ID{via.ID(), other.ID()}
	n, err := New(config, testLogger())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(runNode(t, n))
	if _, err := client.Reserve(ctx, n.ops.open.core.PeerHost, *host.InfoFromHost(via)); err != nil {
		t.Fatal(err)
	}
	circuit := via.Addrs()[0].Encapsulate(multiaddr.StringCast("/p2p/" + via.ID().String() + "/p2p-circuit"))
	for _, members := range [][]peer.AddrInfo{{{ID: via.ID()}}, {{ID: other.ID()}}, {{ID: via.ID()}, {ID: other.ID()}}} {
		n.Peer(members)
		other.Network().(*swarm.Swarm).Backoff().Clear(n.ID())
		err := other.Connect(ctx, peer.AddrInfo{ID: n.ID(), Addrs: []multiaddr.Multiaddr{circuit}})
		if n.Reaches(other.ID()) != (len(members) == 2) {
			t.Fatalf("with the members %s, connected is %t: %v", members, n.Reaches(other.ID()), err)
		}
		_ = other.Network().ClosePeer(n.ID())
	}
}

// Nodes that cannot be dialled reach a member with a lower ID, and through it each other.
func TestNodesThatCannotBeDialledConnect(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	nodes := make([]*Node, 3)
	for i := range nodes {
		n, err := New(testConfig(t), testLogger())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(runNode(t, n))
		nodes[i] = n
	}
	slices.SortFunc(nodes, func(a, b *Node) int { return slices.Compare([]byte(a.ID()), []byte(b.ID())) })
	for _, n := range nodes {
		n.Peer([]peer.AddrInfo{info(nodes[0]), {ID: nodes[1].ID()}, {ID: nodes[2].ID()}})
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	waitConnected(t, ctx, nodes[1], nodes[0].ID())
	waitConnected(t, ctx, nodes[1], nodes[2].ID())
}
