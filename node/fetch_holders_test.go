package node

import (
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// everyBlock returns all blocks in a node's store.
func everyBlock(t *testing.T, n *Node) (all []blocks.Block) {
	t.Helper()
	for c, err := range n.ops.open.blocks(t.Context()) {
		if err != nil {
			t.Fatal(err)
		}
		data, err := n.LocalBlock(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		b, err := blocks.NewBlockWithCid(data, c)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, b)
	}
	return all
}

// missingBlocks returns the blocks that a node does not have.
func missingBlocks(t *testing.T, n *Node, all []blocks.Block) (missing []blocks.Block) {
	t.Helper()
	for _, b := range all {
		if _, err := n.LocalBlock(t.Context(), b.Cid()); api.CodeOf(err) == api.CodeNotFound {
			missing = append(missing, b)
		} else if err != nil {
			t.Error(err)
		}
	}
	return missing
}

// If the only holder stops halfway, the fetch continues from a node that starts later and has only
// the missing blocks.
func TestHolderDies(t *testing.T) {
	first, die := startStoppable(t, testConfig(t))
	const leaves = 1000 // more than one write batch
	pin := dataPin(add(t, first, random(t, leaves<<10), "pin=false&chunker=size-1024"))
	all := everyBlock(t, first)
	c := testConfig(t)
	c.StallTimeout, c.StallLimit = 300*time.Millisecond, 1000
	sink, second := start(t, c), start(t, testConfig(t))
	joinCluster(first, sink)

	var rest []blocks.Block
	var total uint64
	if err := sink.Fetch(testContext(t), pin, []peer.AddrInfo{info(first)}, func(count, _ uint64) {
		if total = count; count < leaves/2 || rest != nil {
			return
		}
		die()
		rest = missingBlocks(t, sink, all)
		if err := second.PutBlocks(t.Context(), rest); err != nil {
			t.Error(err)
		}
		joinCluster(sink, second)
	}, nil); err != nil {
		t.Fatal(err)
	}
	if len(rest) == 0 || len(rest) > leaves/2+10 {
		t.Errorf("the first holder died when %d blocks of %d were missing", len(rest), total)
	}
	if received := sink.Stats().FetchedCount; received != total {
		t.Errorf("%d blocks came for a pin of %d", received, total)
	}
	if whole, missing, err := sink.Complete(t.Context(), pin); err != nil || !whole {
		t.Errorf("%s is missing, %v", missing, err)
	}
}
