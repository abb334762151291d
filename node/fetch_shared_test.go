package node

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// Content that only the receiving member has is found without a search, which would wait for seconds.
func TestFetchAsksTheReceiver(t *testing.T) {
	t.Parallel()
	source := start(t, testConfig(t))
	root := add(t, source, random(t, 1<<20), "pin=false")
	members := []peer.AddrInfo{{ID: source.ID()}}
	for i := range 20 {
		members = append(members, peer.AddrInfo{ID: peer.ID(fmt.Sprint("other", i))})
	}
	c := testConfig(t)
	lend, _ := lending(source, -1)
	c.Lend = func(ctx context.Context, of peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		if of != source.ID() {
			t.Errorf("%s was asked", string(of))
		}
		return lend(ctx, of, wanted)
	}
	c.Receivers = func(context.Context, []cid.Cid) map[cid.Cid]peer.ID { return map[cid.Cid]peer.ID{root: source.ID()} }
	sink := start(t, c)
	sink.Peer(members)
	pin := dataPin(root)
	pin.Timestamp = time.Now()
	if err := sink.Fetch(testContext(t), pin, nil, nil, nil); err != nil {
		t.Fatal(err)
	}
}

// scriptedDownloader lends the root of a file, and its other blocks once it has listed them. It lists
// two at a time, and then stays in a final stage.
type scriptedDownloader struct {
	source *Node
	root   cid.Cid
	order  []api.Cid
	last   cid.Cid // a block that it never lists, and lends in the final stage
	final  api.FetchStage
	listed atomic.Uint64
}

func (d *scriptedDownloader) state(_ context.Context, _ peer.ID, query api.FetchQuery) (api.FetchState, error) {
	if d.listed.Load() == uint64(len(d.order)) {
		return api.FetchState{Stage: d.final}, nil
	}
	if query.Limit == 0 {
		return api.FetchState{Stage: api.FetchReceiving}, nil
	}
	next := d.listed.Add(2)
	return api.FetchState{Stage: api.FetchReceiving, Stored: d.order[query.Offset:next], Next: next}, nil
}

func (d *scriptedDownloader) lend(ctx context.Context, of peer.ID, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
	lend, _ := lending(d.source, -1)
	return lend(ctx, of, slices.DeleteFunc(slices.Clone(wanted), func(c cid.Cid) bool {
		if c == d.last {
			return d.listed.Load() < uint64(len(d.order))
		}
		return c != d.root && !slices.Contains(d.order[:d.listed.Load()], api.NewCid(c))
	}))
}

func TestFetchCopiesFromDownloader(t *testing.T) {
	t.Parallel()
	source := start(t, testConfig(t))
	root := add(t, source, random(t, 4<<20), "pin=false")
	top, err := source.ops.current().core.DAG.Get(t.Context(), root)
	if err != nil {
		t.Fatal(err)
	}
	var leaves []api.Cid
	for _, link := range slices.Backward(top.Links()) {
		leaves = append(leaves, api.NewCid(link.Cid))
	}
	for name, c := range map[string]struct {
		order  []api.Cid
		final  api.FetchStage
		limit  uint64
		code   api.Code
		blocks uint64
	}{
		"finishes":         {order: leaves, blocks: 17},
		"repeats blocks":   {order: append([]api.Cid{leaves[0], leaves[0]}, leaves...), blocks: 17},
		"stalls":           {order: leaves[:8], final: api.FetchStalled, code: api.CodeUnavailable, blocks: 9},
		"wrongly complete": {order: leaves[:8], final: api.FetchComplete, code: api.CodeUnavailable, blocks: 9},
		"too large":        {order: leaves, limit: 1 << 20, code: api.CodeTooLarge, blocks: 5},
	} {
		t.Run(name, func(t *testing.T) {
			config, d := testConfig(t), &scriptedDownloader{source: source, root: root, order: c.order, final: c.final}
			config.Lend, config.FetchStateOf, config.PinMost = d.lend, d.state, c.limit
			if c.code == api.CodeUnavailable {
				slow.Test(t)
				config.StallTimeout, config.StallLimit = safeStallTimeout, 1
			}
			t.Parallel()
			sink := start(t, config)
			sink.Peer([]peer.AddrInfo{{ID: source.ID()}}) // no address, so bitswap cannot connect
			var totals []uint64
			err := sink.Fetch(testContext(t), dataPin(root), []peer.AddrInfo{{ID: source.ID()}, {ID: "origin"}},
				func(blocks, _ uint64) { totals = append(totals, blocks) }, nil)
			if api.CodeOf(err) != c.code || c.code == api.CodeUnavailable && api.ReasonOf(err) != api.ReasonNoProgress {
				t.Errorf("%v (%s), want the code %q", err, api.ReasonOf(err), c.code)
			}
			if !slices.IsSorted(totals) || totals[len(totals)-1] != c.blocks {
				t.Errorf("the progress was %v, want it to rise to %d", totals, c.blocks)
			}
			if missing, err := sink.Check(t.Context(), dataPin(root), 0, nil); err != nil || missing.Defined() != (c.code != "") {
				t.Errorf("missing %s, %v", missing, err)
			}
		})
	}
}

// A block that is counted, becomes unreadable and is then copied from a downloader counts once. (INV-USAGE)
func TestFetchCountsReplacedBlockOnce(t *testing.T) {
	t.Parallel()
	source, data := start(t, testConfig(t)), random(t, 6<<15+100)
	root := add(t, source, data, "pin=false&chunker=size-32768")
	var leaves []api.Cid
	for leaf := range slices.Chunk(data, 1<<15) {
		leaves = append(leaves, api.NewCid(rawBlock(t, leaf).Cid()))
	}
	const size = 197062
	key := blockrepo.Key(leaves[0].Cid)
	rot := func(o *openNode) { _ = o.corrupt.Add(t.Context(), key, "rot") } // it always returns an error
	lose := func(o *openNode) {
		if err := o.store.Delete(t.Context(), key); err != nil {
			t.Error(err)
		}
		o.store.Disks().NoteLostBlocks()
	}
	for name, c := range map[string]struct {
		spoil   func(*openNode)
		local   bool // the traversal counts the block, instead of Prefetch
		maxSize api.Bytes
	}{
		"visited":     {spoil: rot, local: true},
		"copied":      {spoil: rot},
		"lost":        {spoil: lose, local: true},
		"at max-size": {spoil: rot, local: true, maxSize: size},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			order := slices.Concat(leaves[:2], leaves[:6])
			config, d := testConfig(t), &scriptedDownloader{source: source, root: root, order: order, last: leaves[6].Cid, final: api.FetchComplete}
			var sink *Node
			config.Lend = d.lend
			config.FetchStateOf = func(ctx context.Context, of peer.ID, query api.FetchQuery) (api.FetchState, error) {
				if query.Limit > 0 && d.listed.Load() == 2 {
					c.spoil(sink.ops.current())
				}
				return d.state(ctx, of, query)
			}
			sink = start(t, config)
			sink.Peer([]peer.AddrInfo{{ID: source.ID()}})
			if c.local {
				add(t, sink, data[:1<<15], "pin=false")
			}
			pin, highest := dataPin(root), uint64(0)
			pin.MaxSize = c.maxSize
			err := sink.Fetch(testContext(t), pin, []peer.AddrInfo{{ID: source.ID()}, {ID: "origin"}},
				func(_, bytes uint64) { highest = max(highest, bytes) }, nil)
			if err != nil || highest != size {
				t.Errorf("%d bytes, %v; want %d", highest, err, size)
			}
			if missing, err := sink.Check(t.Context(), pin, 0, nil); err != nil || missing.Defined() {
				t.Errorf("missing %s, %v", missing, err)
			}
		})
	}
}
