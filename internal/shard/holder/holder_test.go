package holder

import (
	"context"
	"iter"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker"
)

// offlineNode can fetch only a root that it has.
type offlineNode struct {
	pintracker.Node
	local map[cid.Cid][]byte
}

func (n offlineNode) LocalBlock(_ context.Context, c cid.Cid) ([]byte, error) {
	if n.local[c] == nil {
		return nil, api.ErrNotFound
	}
	return n.local[c], nil
}

func (n offlineNode) PutBlocks(_ context.Context, batch []blocks.Block) error {
	n.local[batch[0].Cid()] = batch[0].RawData()
	return nil
}

func (n offlineNode) Fetch(_ context.Context, pin api.Pin, _ []peer.AddrInfo, _ func(_, _ uint64), _ func(context.Context) error) error {
	if pin.Mode != api.ModeDirect || n.local[pin.Cid.Cid] == nil {
		return api.ErrNotFound
	}
	return nil
}

func TestHolderOfARoot(t *testing.T) {
	root := merkledag.NodeWithData([]byte("leaf"))
	members := map[cid.Cid]blocks.Block{root.Cid(): root}
	for range 3 {
		parent := merkledag.NodeWithData(nil)
		if err := parent.AddNodeLink("child", root); err != nil {
			t.Fatal(err)
		}
		root, members[parent.Cid()] = parent, parent
	}
	read := func(_ context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(yield func(blocks.Block, error) bool) { yield(members[wanted[0]], nil) }
	}
	inner, loaded := offlineNode{local: map[cid.Cid][]byte{}}, ""
	n := Node{Node: inner, Store: inner, NewSession: func() Session { return read },
		LoadIndex: func(_ context.Context, layout string, _ func()) error { loaded = layout; return nil }}
	pin := api.Pin{Cid: api.NewCid(root.Cid()), Sharding: &api.Sharding{State: api.ShardsStored, Layout: "L", Blocks: 4, Bytes: 200}}
	for _, pin.MaxSize = range []api.Bytes{199, 200, 0} {
		var size uint64
		err := n.Fetch(t.Context(), pin, nil, func(_, bytes uint64) { size = bytes }, nil)
		if fits := pin.MaxSize != 199; size != 200 || fits && (err != nil || loaded != "L") || !fits && api.CodeOf(err) != api.CodeTooLarge {
			t.Errorf("max-size %d: %d bytes, index %q, %v", pin.MaxSize, size, loaded, err)
		}
	}
	pin.Mode, _ = api.ModeOfDepth(2)
	if size, err := n.Measure(t.Context(), pin); err != nil || size.Blocks != 3 || len(inner.local) != 1 {
		t.Errorf("measured %+v, %v, and stored %d blocks", size, err, len(inner.local))
	}
}
