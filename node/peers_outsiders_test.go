package node

import (
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

func bootstrapsAt(t *testing.T, addr string) Config {
	c := publicConfig(t)
	c.Bootstrap = []string{addr}
	return c
}

// awaitDHTServer waits until n has server in a routing table.
func awaitDHTServer(t *testing.T, n *Node, server peer.ID) {
	t.Helper()
	for ctx := testContext(t); !slices.Contains(n.ops.open.core.DHT.LAN.RoutingTable().ListPeers(), server); {
		if !backoff.Sleep(ctx, 10*time.Millisecond) {
			t.Fatalf("%s is not in the routing table of %s", server, n.ID())
		}
	}
}

func TestMembersJoinOnceTheBootstrapNodeIsUp(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	seedConfig := publicConfig(t)
	seed, stop := startStoppable(t, seedConfig)
	addr := addressOf(seed)
	seedConfig.SwarmListen = []string{info(seed).Addrs[0].String()}
	stop()
	var members []*Node
	for range 5 {
		members = append(members, start(t, bootstrapsAt(t, addr)))
	}
	joinCluster(members...)
	for i, n := range members {
		for _, other := range members[:i] {
			waitConnected(t, testContext(t), n, other.ID())
		}
	}
	start(t, seedConfig)
	for _, n := range members {
		awaitDHTServer(t, n, seed.ID())
	}
}

func TestRestartWithoutBootstrapNodes(t *testing.T) {
	t.Parallel()
	seed, stopSeed := startStoppable(t, publicConfig(t))
	c := bootstrapsAt(t, addressOf(seed))
	n, stop := startStoppable(t, c)
	outsider := start(t, publicConfig(t)) // dials nobody
	if err := n.ops.open.core.PeerHost.Connect(testContext(t), info(outsider)); err != nil {
		t.Fatal(err)
	}
	awaitDHTServer(t, n, outsider.ID())
	stop()
	stopSeed()
	waitConnected(t, testContext(t), start(t, c), outsider.ID())
}

func TestNewMemberJoinsThroughTheOutsidersOfADHTClient(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	outsider := start(t, publicConfig(t))
	old := start(t, bootstrapsAt(t, addressOf(outsider)))
	old.ops.open.core.PeerHost.RemoveStreamHandler("/ipfs/lan/kad/1.0.0") // as behind NAT, it serves no DHT
	awaitDHTServer(t, old, outsider.ID())
	joined := start(t, bootstrapsAt(t, deadAddr))
	joinCluster(old, joined)
	awaitDHTServer(t, joined, outsider.ID())
}
