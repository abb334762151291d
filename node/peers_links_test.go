package node

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/p2p/ring"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// distantPair returns two members that are not neighbours. Each is connected to a third one.
func distantPair(t *testing.T, ctx context.Context, idleTimeout time.Duration) (a, b *Node) {
	t.Helper()
	open := func() *Node {
		n, err := New(testConfig(t), testLogger())
		if err != nil {
			t.Fatal(err)
		}
		n.peers.idleTimeout = idleTimeout
		t.Cleanup(runNode(t, n))
		return n
	}
	a, b, between := open(), open(), open()
	between.Peer([]peer.AddrInfo{info(a), info(b)})
	for n, far := range map[*Node]*Node{a: b, b: a} {
		n.Peer([]peer.AddrInfo{info(between)})
		waitConnected(t, ctx, n, between.ID())
		members, id := []peer.AddrInfo{info(between), info(far)}, far.ID()
		for i := range ring.Reach { // absent members whose IDs sort directly before and after far's
			members = append(members, peer.AddrInfo{ID: id[:len(id)-1-i]}, peer.AddrInfo{ID: id + peer.ID(rune('a'+i))})
		}
		n.Peer(members)
		if _, neighbours := n.peers.topology(); neighbours[id] || n.Reaches(id) {
			t.Fatal("the two are neighbours")
		}
	}
	return a, b
}

// Bitswap finds a block that only a distant member has, and the connection closes afterwards.
func TestSearchConnectsToDistantMembers(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	ctx := testContext(t)
	a, b := distantPair(t, ctx, 2*time.Second)
	block := rawBlock(t, []byte("only on b"))
	if err := b.PutBlocks(ctx, []blocks.Block{block}); err != nil {
		t.Fatal(err)
	}
	closed := make(chan struct{}, 1)
	a.ops.open.core.PeerHost.Network().Notify(&network.NotifyBundle{DisconnectedF: func(_ network.Network, c network.Conn) {
		if c.RemotePeer() == b.ID() {
			notify(closed)
		}
	}})
	data, err := a.ops.open.api.Block().Get(ctx, path.FromCid(block.Cid()))
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := io.ReadAll(data); string(got) != "only on b" {
		t.Errorf("got %q", got)
	}
	select {
	case <-closed:
	case <-ctx.Done():
		t.Error("the idle connection stays open")
	}
}

// A node dials a distant member that would not dial it, although it needs nothing from that member.
func TestStayConnected(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	a, b := distantPair(t, ctx, ring.IdleTimeout)
	a.StayConnected([]peer.ID{b.ID()})
	waitConnected(t, ctx, b, a.ID())
}

func TestNamesReachDistantMembers(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	a, b := distantPair(t, ctx, ring.IdleTimeout)
	key, _, err := crypto.GenerateEd25519Key(nil)
	if err != nil {
		t.Fatal(err)
	}
	id, _ := peer.IDFromPrivateKey(key) // the key is valid
	record, err := ipns.NewRecord(key, path.FromCid(rawBlock(t, []byte("x")).Cid()), 1, time.Now().Add(time.Hour), 0)
	if err != nil {
		t.Fatal(err)
	}
	signed, _ := ipns.MarshalRecord(record)      // it was just built
	for ctx.Err() == nil && !a.Reaches(b.ID()) { // on a busy machine the dial can outlast the first attempt
		if err := a.PutNameRecord(ctx, ipns.NameFromPeer(id).String(), signed); err != nil {
			t.Fatal(err)
		}
	}
	if !a.Reaches(b.ID()) {
		t.Error("publishing did not connect to the distant member")
	}
}
