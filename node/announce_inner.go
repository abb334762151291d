package node

import (
	"cmp"
	"context"

	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/go-datastore/query"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
)

// innerIndexedKey is present if the inner CIDs of all pins have been stored.
const innerIndexedKey = "/holdfast/inner-indexed"

// findInner returns, by root, the CIDs within pins that a public node announces besides the roots.
func (n *Node) findInner(ctx context.Context, pins []api.Pin) map[cid.Cid][]multihash.Multihash {
	if !n.config.Public {
		return nil
	}
	o, ctx, done, err := n.ops.begin(ctx, "find CIDs to announce")
	if err != nil {
		return nil // pinning fails too
	}
	defer done()
	found := map[cid.Cid][]multihash.Multihash{}
	for _, p := range pins {
		if p.Mode.MaxDepth() >= 0 || p.IsShard() {
			continue
		}
		if inner := announce.Inner(ctx, o.core.Blockstore, p.Cid.Cid); len(inner) > 0 {
			found[p.Cid.Cid] = inner
		}
	}
	return found
}

// announceInner announces the inner CIDs of one pin.
func (p *peerManager) announceInner(o *openNode, inner []multihash.Multihash) {
	inner = p.innerLimiter.Take(inner)
	for _, hash := range inner {
		p.unannounced.Add(hash)
	}
	if err := o.provider.StartProviding(false, inner...); err != nil {
		p.logger.Warn("cannot announce the CIDs within a new pin", "count", len(inner), "err", err)
	}
}

// indexInner stores and announces, once, the inner CIDs of the pins from an earlier release or from when the node
// was private.
func (n *Node) indexInner(ctx context.Context, o *openNode) error {
	marker := ds.RawKey(innerIndexedKey)
	indexed, err := o.store.Has(ctx, marker)
	switch {
	case err != nil || indexed == n.config.Public:
		return err
	case indexed:
		return o.store.Delete(ctx, marker)
	}
	var failure error
	err = eachRecord(ctx, o.store, query.Query{Prefix: recordPrefix.String()}, func(root cid.Cid, record []byte) bool {
		if modeOf(record).MaxDepth() < 0 {
			failure = n.indexInnerOf(ctx, o, root)
		}
		return failure == nil
	})
	if err := cmp.Or(err, failure); err != nil {
		return err
	}
	return o.store.Put(ctx, marker, nil)
}

func (n *Node) indexInnerOf(ctx context.Context, o *openNode, root cid.Cid) error {
	inner := announce.Inner(ctx, o.core.Blockstore, root)
	if len(inner) == 0 {
		return nil
	}
	n.pinMu.Lock()
	defer n.pinMu.Unlock()
	if pinned, err := o.hasRecord(ctx, root, api.ModeRecursive); !pinned {
		return err
	}
	defer n.peers.announceInner(o, inner)
	return announce.PutInner(ctx, o.store, root, inner)
}
