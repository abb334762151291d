package node

import (
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"

	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// A fetch gets a block from a connected node that bitswap has dropped.
func TestFetchFromDroppedPeer(t *testing.T) {
	slow.Test(t)
	c := testConfig(t)
	c.StallTimeout, c.StallLimit = 100*time.Millisecond, 100
	holder, n := start(t, testConfig(t)), start(t, c)
	joinCluster(holder, n)
	fetch := func(name string, holders ...peer.AddrInfo) {
		t.Helper()
		block := rawBlock(t, []byte(name))
		if err := holder.PutBlocks(t.Context(), []blocks.Block{block}); err != nil {
			t.Fatal(err)
		}
		if err := n.Fetch(testContext(t), dataPin(block.Cid()), holders, nil, nil); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	fetch("before the drop", info(holder))
	// Bitswap's connection event manager makes this call for a late disconnect event and for an
	// unresponsive peer.
	n.ops.open.core.Bitswap.PeerDisconnected(holder.ID())
	fetch("from a holder", info(holder))
	n.ops.open.core.Bitswap.PeerDisconnected(holder.ID())
	fetch("from a cluster node that is not listed as a holder")
}

type peerEvents struct{ added, removed chan peer.ID }

func (e peerEvents) PeerConnected(id peer.ID)    { e.added <- id }
func (e peerEvents) PeerDisconnected(id peer.ID) { e.removed <- id }

// Only connected peers are restored, and only restored peers are removed when they disconnect.
func TestBitswapPeers(t *testing.T) {
	nodes, err := mocknet.FullMeshConnected(3)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = nodes.Close() }()
	ids := nodes.Peers()
	self, restored, other := ids[0], ids[1], ids[2]
	events := peerEvents{make(chan peer.ID, 9), make(chan peer.ID, 9)}
	peers := newBitswapPeers(nodes.Net(self), events)
	defer peers.watch()()

	peers.restore([]peer.ID{"not connected", restored})
	if id := <-events.added; id != restored || len(events.added) > 0 {
		t.Fatalf("added %s and %d more, want only %s", id, len(events.added), restored)
	}
	peers.disconnected(restored) // a late event of an earlier connection
	if len(events.removed) > 0 {
		t.Fatal("removed a connected peer")
	}
	for _, id := range []peer.ID{other, restored} {
		if err := nodes.DisconnectPeers(self, id); err != nil {
			t.Fatal(err)
		}
	}
	if id := <-events.removed; id != restored || len(events.removed) > 0 {
		t.Errorf("removed %s and %d more, want only %s", id, len(events.removed), restored)
	}
}

// A bitswap session loses its only peer between two requests. Another connected node has the rest.
func TestFetchAfterSessionLosesItsPeer(t *testing.T) {
	t.Parallel()
	c := testConfig(t)
	c.StallTimeout = time.Hour
	first, second, n := start(t, testConfig(t)), start(t, testConfig(t)), start(t, c)
	joinCluster(first, second, n)
	awaitConnected(t, first, second, n)
	leaf := rawBlock(t, []byte("leaf"))
	inner := parent(t, leaf)
	root := parent(t, inner)
	for holder, block := range map[*Node]blocks.Block{n: root, first: inner, second: leaf} {
		if err := holder.PutBlocks(t.Context(), []blocks.Block{block}); err != nil {
			t.Fatal(err)
		}
	}
	err := n.Fetch(testContext(t), dataPin(root.Cid()), nil, func(blocks, _ uint64) {
		if blocks == 2 {
			n.ops.open.core.Bitswap.PeerDisconnected(first.ID())
			backoff.Sleep(t.Context(), 100*time.Millisecond) // a session that has not noticed yet would broadcast the next request
		}
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
}
