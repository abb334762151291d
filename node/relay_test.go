package node

import (
	"bytes"
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// relayFrom relays the blocks of a node once open is closed.
type relayFrom struct {
	node  *Node
	open  chan struct{}
	asked chan struct{}
}

func (r relayFrom) Size(c cid.Cid) (int, bool) {
	data, err := r.node.LocalBlock(context.Background(), c)
	return len(data), err == nil
}

func (r relayFrom) Block(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	notify(r.asked)
	select {
	case <-r.open:
		return r.node.ops.current().read(ctx, c)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// startRelay returns a relaying node and a client that is connected only to it and is not a member.
func startRelay(t *testing.T, config Config) (source relayFrom, n, client *Node) {
	source = relayFrom{start(t, testConfig(t)), make(chan struct{}), make(chan struct{}, 1)}
	config.Relay, client = source, start(t, testConfig(t))
	config.Admit = []peer.ID{client.ID()}
	n = start(t, config)
	client.Peer([]peer.AddrInfo{info(n)})
	if err := client.ops.current().core.PeerHost.Connect(testContext(t), info(n)); err != nil {
		t.Fatal(err)
	}
	return source, n, client
}

func TestRelayedBlocksAreNotLocal(t *testing.T) {
	ctx, config, denied := testContext(t), testConfig(t), rawBlock(t, []byte("denied"))
	config.Denied = denying(t, "/ipfs/"+denied.Cid().String())
	source, n, client := startRelay(t, config)
	close(source.open)
	data := random(t, 3<<20)
	root := add(t, source.node, data, "chunker=size-16384")
	_, before := rpc(t, n, "refs/local")
	if code, got := rpc(t, client, "cat?arg="+root.String()); got != string(data) {
		t.Fatalf("the client got status %d and %d bytes", code, len(got))
	}

	if _, after := rpc(t, n, "refs/local"); len(after) != len(before) {
		t.Errorf("relayed blocks are listed:\n%s", after)
	}
	if has, err := n.Has(ctx, []cid.Cid{root}); err != nil || has[0] {
		t.Errorf("Has = %v, %v", has, err)
	}
	if missing, err := n.Check(ctx, dataPin(root), 0, nil); err != nil || missing != root {
		t.Errorf("Check = %v, %v", missing, err)
	}
	if _, err := n.LocalBlock(ctx, root); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("LocalBlock: %v", err)
	}
	for b, err := range n.LentBlocks(ctx, []api.Cid{api.NewCid(root)}) {
		t.Errorf("lent %s, %v", b.Cid, err)
	}
	if code, _ := rpc(t, n, "block/stat?offline=true&arg="+root.String()); code == http.StatusOK {
		t.Error("an offline command sees a relayed block")
	}

	if err := source.node.PutBlocks(ctx, []blocks.Block{denied}); err != nil {
		t.Fatal(err)
	}
	short, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	fetched := make(chan error)
	go func() { fetched <- n.Fetch(short, dataPin(denied.Cid()), nil, nil, nil) }()
	if _, err := client.Block(short, denied.Cid()); err == nil {
		t.Error("a denied block was relayed")
	}
	if <-fetched == nil {
		t.Error("a fetch took a relayed block for a local one")
	}
}

func TestRelayWithSilentHolder(t *testing.T) {
	ctx := testContext(t)
	source, n, client := startRelay(t, testConfig(t))
	var relayed []blocks.Block
	var wanted []cid.Cid
	for range 500 {
		b := rawBlock(t, random(t, 900)) // small enough to be sent without a second request
		relayed, wanted = append(relayed, b), append(wanted, b.Cid())
	}
	if err := source.node.PutBlocks(ctx, relayed); err != nil {
		t.Fatal(err)
	}
	arrivals, err := client.ops.current().core.Bitswap.GetBlocks(ctx, wanted)
	if err != nil {
		t.Fatal(err)
	}
	<-source.asked
	local := random(t, 4096)
	if got, err := client.Block(ctx, add(t, n, local, "raw-leaves=true")); !bytes.Equal(got, local) {
		t.Fatalf("a local block is not served meanwhile: %v", err)
	}
	close(source.open)
	timeout := time.After(15 * time.Second) // before the client repeats its wants
	for i := range wanted {
		select {
		case <-arrivals:
		case <-timeout:
			t.Fatalf("%d of %d blocks arrived after the holder had recovered", i, len(wanted))
		}
	}
}

func TestStreamStoresNothing(t *testing.T) {
	ctx, member, origin := testContext(t), start(t, testConfig(t)), start(t, testConfig(t))
	config := testConfig(t)
	config.Elsewhere, config.Admit, config.FetchRate = readingFrom(member), []peer.ID{origin.ID()}, 128<<10
	n := start(t, config)
	origin.Peer([]peer.AddrInfo{{ID: n.ID()}}) // admits n, but cannot dial it
	var wanted []cid.Cid
	for _, on := range []*Node{n, member, origin} {
		wanted = append(wanted, add(t, on, random(t, 128<<10), "raw-leaves=true"))
	}
	_, before := rpc(t, n, "refs/local")
	read, got := n.Stream(ctx, dataPin(wanted[0]), []peer.AddrInfo{info(origin)}), 0
	for _, err := range read(ctx, append(wanted, wanted...)) {
		if got++; err != nil {
			t.Fatal(err)
		}
	}
	if _, after := rpc(t, n, "refs/local"); got != len(wanted) || len(after) != len(before) {
		t.Errorf("got %d blocks, and the node has:\n%s", got, after)
	}
	if n.limiter.Waited() == 0 {
		t.Error("FetchRate was ignored")
	}
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	absent := rawBlock(t, []byte("absent")).Cid()
	var err error
	for _, err = range read(short, []cid.Cid{absent}) {
	}
	if short.Err() == nil || api.CodeOf(err) != api.CodeUnavailable || !strings.Contains(err.Error(), absent.String()) {
		t.Errorf("a missing block: %v", err)
	}
}

// The node has no swarm connection, and the pin's holders have nothing.
func TestShardedPinFromMembers(t *testing.T) {
	ctx, member, config := testContext(t), start(t, testConfig(t)), testConfig(t)
	root := add(t, member, random(t, 1<<20), "chunker=size-1024")
	config.Elsewhere, config.Sharded = readingFrom(member), root.Equals
	n := start(t, config)
	_, want := rpc(t, member, "refs?recursive=true&arg="+root.String())
	if _, got := rpc(t, n, "refs?recursive=true&arg=/ipfs/"+root.String()); got != want {
		t.Errorf("refs wrote %d of %d bytes", len(got), len(want))
	}
	if _, err := n.LocalBlock(ctx, root); err == nil {
		t.Error("refs stored a sharded pin")
	}
	pin := dataPin(root)
	pin.Sharding = &api.Sharding{State: api.ShardsJoining}
	if err := n.Fetch(ctx, pin, nil, nil, func(context.Context) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if missing, err := n.Check(ctx, pin, 0, nil); err != nil || missing.Defined() {
		t.Errorf("Check = %v, %v", missing, err)
	}
}
