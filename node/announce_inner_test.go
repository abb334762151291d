package node

import (
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/internal/announce"
)

// pinDatabase pins an OrbitDB index with one head.
func pinDatabase(t *testing.T, n *Node, text string) (root, head cid.Cid) {
	t.Helper()
	entry := rawBlock(t, []byte(text))
	data, err := cbor.Marshal(map[string]any{"format": "holdfast-orbitdb-index/1", "log": map[string][]string{"heads": {entry.Cid().String()}}})
	index := rawBlock(t, data)
	root = cid.NewCidV1(cid.DagCBOR, index.Cid().Hash())
	if err := errors.Join(err, n.PutBlocks(t.Context(), []blocks.Block{entry, index}), n.Pin(t.Context(), []api.Pin{dataPin(root)})); err != nil {
		t.Fatal(err)
	}
	return root, entry.Cid()
}

func TestInnerCidsAreAnnounced(t *testing.T) {
	t.Parallel()
	c := testConfig(t)
	holder, stop := startStoppable(t, c)
	_, earlier := pinDatabase(t, holder, "pinned while private")
	if stored := maps.Collect(announce.StoredInner(holder.ops.current().store)(t.Context())); len(stored) > 0 {
		t.Errorf("still stored: %v", stored)
	}
	stop()

	between := inDHT(t, deadAddr, "")
	c.Public, c.Routing = true, RoutingDHT
	c.Bootstrap = []string{info(between).Addrs[0].String() + "/p2p/" + between.ID().String()}
	holder = start(t, c)
	ctx := testContext(t)
	awaitProvider := func(head cid.Cid) {
		t.Helper()
		for !findsProvider(t, between, head) {
			if !backoff.Sleep(ctx, 20*time.Millisecond) {
				t.Fatal("the head was not announced")
			}
		}
	}
	awaitProvider(earlier)
	_, kept := pinDatabase(t, holder, "kept")
	awaitProvider(kept)
	root, unpinned := pinDatabase(t, holder, "unpinned")
	if err := holder.Unpin(ctx, []cid.Cid{root}); err != nil {
		t.Fatal(err)
	}
	list, err := holder.ops.current().core.ProvidingKeyChanFunc(ctx)
	if err != nil {
		t.Fatal(err)
	}
	cycle := map[cid.Cid]bool{}
	for listed := range list {
		cycle[listed] = true
	}
	if !cycle[earlier] || !cycle[kept] || cycle[unpinned] {
		t.Errorf("the next cycle has %v; want %s and %s without %s", cycle, earlier, kept, unpinned)
	}
}
