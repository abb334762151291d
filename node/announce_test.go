package node

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/ipfs/boxo/path"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core/coreiface/options"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// deadAddr is an address at which no node listens.
const deadAddr = "/ip4/127.0.0.1/tcp/1/p2p/12D3KooWEks2S21Gd4MYnSnHgm2A4LE3Qj6HHYVeDQTErssuhrwe"

// inDHT starts a node in an isolated DHT.
func inDHT(t *testing.T, bootstrap string, provide Provide) *Node {
	t.Helper()
	c := testConfig(t)
	c.Public, c.Routing, c.Bootstrap, c.Provide = true, RoutingDHT, []string{bootstrap}, provide
	return start(t, c)
}

// findsProvider reports whether n finds a provider of c in the DHT.
func findsProvider(t *testing.T, n *Node, c cid.Cid) bool {
	t.Helper()
	all, err := n.ops.current().api.Routing().FindProviders(testContext(t), path.FromCid(c), options.Routing.NumProviders(1))
	if err != nil {
		t.Fatal(err)
	}
	found := false
	for range all {
		found = true
	}
	return found
}

// A new pin is found at once by a node that does not know its holder, with every provide strategy.
func TestNewRootIsFound(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	between := inDHT(t, deadAddr, "")
	at := info(between).Addrs[0].String() + "/p2p/" + between.ID().String()
	other := inDHT(t, at, "")
	for _, provide := range []Provide{ProvideRoots, ProvidePinned, ProvideAll} {
		holder := inDHT(t, at, provide)
		if holder.Announcing(ctx) == nil { // the figures cover only the public DHT, so only their presence is checked
			t.Error("it does not say how far it is with announcing")
		}
		for _, mode := range []api.PinMode{api.ModeRecursive, api.ModeDirect, "recursive-1"} {
			text := fmt.Sprintf("a root, %s, where %s are announced", mode, provide)
			blk := rawBlock(t, []byte(text))
			pin := api.Pin{Cid: api.NewCid(blk.Cid()), PinOptions: api.PinOptions{Mode: mode}}
			if err := errors.Join(holder.PutBlocks(ctx, []blocks.Block{blk}), holder.Pin(ctx, []api.Pin{pin})); err != nil {
				t.Fatal(err)
			}
			for !findsProvider(t, between, blk.Cid()) { // wait for the announcement
				if !backoff.Sleep(ctx, 20*time.Millisecond) {
					t.Fatalf("nobody was told of %s; the holder says %+v", text, holder.Announcing(t.Context()))
				}
			}
			if err := other.Fetch(ctx, pin, nil, nil, nil); err != nil {
				t.Fatal(err)
			}
			if got, err := other.LocalBlock(ctx, blk.Cid()); err != nil || string(got) != text {
				t.Errorf("got %q, %v", got, err)
			}
		}
	}
}

// Each reprovide cycle announces all roots, including those without a Kubo pin. These were not
// announced when pinned, because the node was private then.
func TestRootsAreAnnouncedAgain(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	holder, stop := startStoppable(t, c)
	if holder.ops.current().core.ProvidingKeyChanFunc != nil {
		t.Error("a node in a private cluster lists what to announce")
	}
	var pins []api.Pin
	for _, mode := range []api.PinMode{api.ModeRecursive, api.ModeDirect, "recursive-1", "recursive-2"} {
		blk := rawBlock(t, []byte(mode))
		pin := api.Pin{Cid: api.NewCid(blk.Cid()), PinOptions: api.PinOptions{Mode: mode}}
		if err := errors.Join(holder.PutBlocks(ctx, []blocks.Block{blk}), holder.Pin(ctx, []api.Pin{pin})); err != nil {
			t.Fatal(err)
		}
		pins = append(pins, pin)
	}
	unpinned := pins[3].Cid.Cid
	if err := holder.Unpin(ctx, []cid.Cid{unpinned}); err != nil {
		t.Fatal(err)
	}
	stop()

	between := inDHT(t, deadAddr, "")
	c.Public, c.Routing, c.ProvideInterval = true, RoutingDHT, time.Second
	c.Bootstrap = []string{info(between).Addrs[0].String() + "/p2p/" + between.ID().String()}
	again := start(t, c)
	ctx = testContext(t) // starting three nodes used part of the first timeout
	list, err := again.ops.current().core.ProvidingKeyChanFunc(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for listed := range list {
		if listed == unpinned {
			t.Error("what is not pinned any more is announced")
		}
	}
	for _, pin := range pins[:3] {
		for !findsProvider(t, between, pin.Cid.Cid) {
			if !backoff.Sleep(ctx, 20*time.Millisecond) {
				t.Fatalf("nobody was told of the %s pin", pin.Mode)
			}
		}
	}
}

// A root that only the members were told of is announced again once the node reaches another.
func TestRootIsAnnouncedAfterOutage(t *testing.T) {
	t.Parallel()
	ctx, member, outside := testContext(t), inDHT(t, deadAddr, ""), inDHT(t, deadAddr, "")
	holder := inDHT(t, deadAddr, "")
	holder.Peer([]peer.AddrInfo{info(member)})
	blk := rawBlock(t, []byte("pinned during an outage"))
	if err := errors.Join(holder.PutBlocks(ctx, []blocks.Block{blk}), holder.Pin(ctx, []api.Pin{dataPin(blk.Cid())})); err != nil {
		t.Fatal(err)
	}
	for i, n := range []*Node{member, outside} {
		kubo := n.ops.current().core
		dialUntilConnected(t, n, holder)
		for {
			if found, _ := kubo.DHT.LAN.ProviderStore().GetProviders(ctx, blk.Cid().Hash()); len(found) > 0 {
				break
			}
			if !backoff.Sleep(ctx, 20*time.Millisecond) {
				t.Fatalf("node %d was not told", i)
			}
		}
	}
}
