package node

import (
	"bytes"
	"context"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore/query"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// seamView implements nodeseam.Node.
type seamView struct {
	node   *Node
	served blockstore.Blockstore // what Kubo gives to bitswap
}

func (v seamView) Admits(id peer.ID) bool { return v.node.peers.admits(id) }

func (v seamView) Serve(ctx context.Context, to peer.ID, c cid.Cid) (blocks.Block, error) {
	_, ctx, done, err := v.node.ops.begin(ctx, "serve a block")
	if err != nil {
		return nil, err
	}
	defer done()
	if serves := v.node.denylistFilter(); serves != nil && !serves(to, c) {
		return nil, ipld.ErrNotFound{Cid: c}
	}
	if _, err := v.served.GetSize(ctx, c); err != nil {
		return nil, err
	}
	return v.served.Get(ctx, c)
}

func (v seamView) Blocks(ctx context.Context) (all []cid.Cid, _ error) {
	o, ctx, done, err := v.node.ops.begin(ctx, "list blocks")
	if err != nil {
		return nil, err
	}
	defer done()
	emptyMFS := unixfs.EmptyDirNode().Cid().Hash()
	for c, err := range o.blocks(ctx) {
		if err != nil {
			return nil, err
		}
		if c != o.marker && !bytes.Equal(c.Hash(), emptyMFS) {
			all = append(all, c)
		}
	}
	return all, nil
}

func (v seamView) Pins(ctx context.Context) (all []cid.Cid, _ error) {
	o, ctx, done, err := v.node.ops.begin(ctx, "list pins")
	if err != nil {
		return nil, err
	}
	defer done()
	err = eachRecord(ctx, o.store, query.Query{Prefix: recordPrefix.String()}, func(c cid.Cid, _ []byte) bool {
		all = append(all, c)
		return true
	})
	return all, err
}

func (v seamView) Intact(ctx context.Context, c cid.Cid) bool {
	if _, inline := dag.Identity(c); inline || dag.IsEmpty(c) {
		return true
	}
	o, ctx, done, err := v.node.ops.begin(ctx, "inspect a block")
	if err != nil {
		return false
	}
	defer done()
	key := blockrepo.Key(c)
	data, err := o.store.Datastore.Get(ctx, key)
	return err == nil && pack.Verify(key, data) == nil && o.corrupt.Check(key) == nil
}
