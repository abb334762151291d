package node

import (
	"context"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// BenchmarkUpdate pins a DAG of a million small blocks (DAG_BLOCKS), and then one that differs in a
// single leaf, both as a new pin and as an update. Run with -benchtime=1x.
func BenchmarkUpdate(b *testing.B) {
	leaves := sizeFrom("DAG_BLOCKS", 1_000_000)
	n := start(b, testConfig(b))
	before, after := wideDAG(b, n, leaves, -1), wideDAG(b, n, leaves, leaves/2)
	fetch := func(pin api.Pin, unit string) {
		at, used := time.Now(), cpuTime(b)
		if err := n.Fetch(b.Context(), pin, nil, nil, nil); err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(time.Since(at).Seconds(), unit+"-s")
		b.ReportMetric((cpuTime(b) - used).Seconds(), unit+"-cpu-s")
	}
	for b.Loop() {
		fetch(dataPin(before), "first")
		if err := n.Pin(b.Context(), []api.Pin{dataPin(before)}); err != nil {
			b.Fatal(err)
		}
		fetch(dataPin(after), "anew")
		at, used := time.Now(), cpuTime(b)
		if err := n.FetchUpdate(b.Context(), updatePin(before, after), api.Amount{}, nil, nil, nil); err != nil {
			b.Fatal(err)
		}
		b.ReportMetric(time.Since(at).Seconds(), "update-s")
		b.ReportMetric((cpuTime(b) - used).Seconds(), "update-cpu-s")
	}
}

func updatePin(from, to cid.Cid) api.Pin {
	pin := dataPin(to)
	pin.PinUpdate = api.NewCid(from)
	return pin
}

// fetched returns the pin size that a fetch reports.
func fetched(t *testing.T, fetch func(progress func(blocks, bytes uint64)) error) (out api.Amount) {
	t.Helper()
	if err := fetch(func(blocks, bytes uint64) { out.Blocks, out.Bytes = blocks, bytes }); err != nil {
		t.Fatal(err)
	}
	return out
}

// The blocks that an update shares with its base pin are counted, and are kept even if the base is
// unpinned meanwhile.
func TestUpdate(t *testing.T) {
	a, b := start(t, testConfig(t)), start(t, testConfig(t))
	joinCluster(a, b)
	ctx, holders := testContext(t), []peer.AddrInfo{info(a)}
	const leaves = 174 * 20
	before, after := wideDAG(t, a, leaves, -1), wideDAG(t, a, leaves, leaves/2)
	was := fetched(t, func(progress func(blocks, bytes uint64)) error {
		return b.Fetch(ctx, dataPin(before), holders, progress, nil)
	})
	if err := b.Pin(ctx, []api.Pin{dataPin(before)}); err != nil {
		t.Fatal(err)
	}
	received := b.Stats().FetchedCount
	is := fetched(t, func(progress func(blocks, bytes uint64)) error {
		return b.FetchUpdate(ctx, updatePin(before, after), was, holders, progress, func(ctx context.Context) error {
			// Only the root is local.
			if err := b.Unpin(ctx, []cid.Cid{before}); err != nil {
				return err
			}
			return b.GC(ctx, func(key api.RepoGCKey) { t.Error("collected", key.Key) })
		})
	})
	if is != was { // the changed leaf has the same size
		t.Errorf("%+v became %+v", was, is)
	}
	if received = b.Stats().FetchedCount - received; received != 3 {
		t.Errorf("%d blocks came, and three are new", received)
	}
	if complete, missing, err := b.Complete(ctx, dataPin(after)); err != nil || !complete {
		t.Errorf("%s is missing, %v", missing, err)
	}
}

// An update skips nothing if its base pin is incomplete or not pinned.
func TestUpdateOfIncompleteBase(t *testing.T) {
	slow.Test(t)
	const leaves = 174 * 3
	leaf := merkledag.NewRawNode(make([]byte, 64)).Cid() // shared by both
	remove := func(n *Node) error { return n.ops.current().core.Blockstore.DeleteBlock(t.Context(), leaf) }
	lose := func(n *Node, pinned cid.Cid) error {
		if err := remove(n); err != nil {
			return err
		}
		if complete, _, err := n.Complete(t.Context(), dataPin(pinned)); err != nil || complete || len(n.Damaged()) != 1 {
			t.Errorf("complete is %v, %v, and %v are known to be gone", complete, err, n.Damaged())
		}
		return nil
	}
	shrink := func(mode api.PinMode) func(n *Node, before, _ cid.Cid) error {
		return func(n *Node, before, _ cid.Cid) error {
			less := dataPin(before)
			less.Mode = mode
			return errors.Join(n.Pin(t.Context(), []api.Pin{less}), n.GC(t.Context(), nil))
		}
	}
	levels, err := api.ModeOfDepth(1)
	if err != nil {
		t.Fatal(err)
	}
	for name, corrupt := range map[string]func(n *Node, before, after cid.Cid) error{
		"unpinned": func(n *Node, before, _ cid.Cid) error {
			return errors.Join(n.Unpin(t.Context(), []cid.Cid{before}), remove(n))
		},
		"damaged": func(n *Node, _, _ cid.Cid) error {
			_ = n.ops.current().corrupt.Add(t.Context(), blockrepo.Key(leaf), "a test")
			return nil
		},
		"missing": func(n *Node, before, _ cid.Cid) error { return lose(n, before) },
		"missing of the new one when it was pinned before": func(n *Node, _, after cid.Cid) error {
			return errors.Join(n.Fetch(t.Context(), dataPin(after), nil, nil, nil), n.Pin(t.Context(), []api.Pin{dataPin(after)}),
				lose(n, after), n.Unpin(t.Context(), []cid.Cid{after}))
		},
		"pinned directly":       shrink(api.ModeDirect),
		"pinned for two levels": shrink(levels),
	} {
		t.Run(name, func(t *testing.T) {
			a, b := start(t, testConfig(t)), start(t, testConfig(t))
			joinCluster(a, b)
			ctx, holders := testContext(t), []peer.AddrInfo{info(a)}
			before, after := wideDAG(t, a, leaves, -1), wideDAG(t, a, leaves+174, -1) // no block is dropped
			if err := errors.Join(b.Fetch(ctx, dataPin(before), holders, nil, nil), b.Pin(ctx, []api.Pin{dataPin(before)})); err != nil {
				t.Fatal(err)
			}
			if err := corrupt(b, before, after); err != nil {
				t.Fatal(err)
			}
			if err := b.FetchUpdate(ctx, updatePin(before, after), api.Amount{}, holders, nil, nil); err != nil {
				t.Fatal(err)
			}
			if complete, missing, err := b.Complete(ctx, dataPin(after)); err != nil || !complete {
				t.Errorf("%s is missing, %v", missing, err)
			}
		})
	}
}

// An update that drops nearly everything visits a bounded number of dropped blocks, waits for its
// permit, and can be cancelled.
func TestUpdateDroppingMostBlocks(t *testing.T) {
	slow.Test(t)
	ctx, n := testContext(t), start(t, testConfig(t))
	folder := func(entries ...ipld.Node) ipld.Node {
		node := merkledag.NodeWithData(nil)
		if err := node.SetCidBuilder(merkledag.V1CidPrefix()); err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if err := node.AddNodeLink("", e); err != nil {
				t.Fatal(err)
			}
		}
		if err := n.PutBlocks(ctx, []blocks.Block{node}); err != nil {
			t.Fatal(err)
		}
		return node
	}
	x, y := merkledag.NewRawNode([]byte("x")), merkledag.NewRawNode([]byte("y"))
	if err := n.PutBlocks(ctx, []blocks.Block{x, y}); err != nil {
		t.Fatal(err)
	}
	kept := folder(x)
	all := []ipld.Node{kept}
	for i := range uint32(14) {
		var many []ipld.Node
		for j := range uint32(10_000) { // identity CIDs need no write
			leaf, err := merkledag.NewRawNodeWPrefix(binary.BigEndian.AppendUint32(nil, i<<16|j), cid.V1Builder{MhType: multihash.IDENTITY})
			if err != nil {
				t.Fatal(err)
			}
			many = append(many, leaf)
		}
		all = append(all, folder(append(many, all[len(all)-1])...))
	}
	before, after := folder(all...).Cid(), folder(kept, y).Cid()
	var was api.Amount
	if was = fetched(t, func(progress func(blocks, bytes uint64)) error {
		return n.Fetch(ctx, dataPin(before), nil, progress, nil)
	}); was.Blocks < 2*maxRemovedBlocks {
		t.Fatalf("%d blocks are too few", was.Blocks)
	}
	if err := n.Pin(ctx, []api.Pin{dataPin(before)}); err != nil {
		t.Fatal(err)
	}
	reports, turns := 0, 0
	is := fetched(t, func(progress func(blocks, bytes uint64)) error {
		return n.FetchUpdate(ctx, updatePin(before, after), was, nil, func(blocks, bytes uint64) {
			reports++ // every 256 blocks
			progress(blocks, bytes)
		}, func(context.Context) error {
			turns++
			return nil
		})
	})
	if is.Blocks != 4 || turns != 1 || reports > maxRemovedBlocks/256+10 {
		t.Errorf("%d blocks, %d turns, told %d times", is.Blocks, turns, reports)
	}
	ended, end := context.WithCancel(ctx)
	reports = 0
	err := n.FetchUpdate(ended, updatePin(before, after), was, nil, func(uint64, uint64) { reports++ }, func(context.Context) error {
		end()
		return nil
	})
	if !errors.Is(err, context.Canceled) || reports > 10 {
		t.Errorf("%v, after it was told %d times", err, reports)
	}
}

// wideDAG writes a file-like DAG with 174 links per inner block. The leaf at index changed differs
// from that of every other DAG.
func wideDAG(t testing.TB, n *Node, leaves, changed int) cid.Cid {
	t.Helper()
	var batch []blocks.Block
	write := func(least int) {
		if len(batch) < least {
			return
		}
		if err := n.PutBlocks(t.Context(), batch); err != nil {
			t.Fatal(err)
		}
		batch = nil
	}
	level := make([]ipld.Node, leaves)
	for i := range leaves {
		data := make([]byte, 64)
		binary.BigEndian.PutUint64(data, uint64(i))
		if i == changed {
			data[63] = 1
		}
		level[i] = merkledag.NewRawNode(data)
		batch = append(batch, level[i])
		write(4096)
	}
	for len(level) > 1 {
		var above []ipld.Node
		for len(level) > 0 {
			node := merkledag.NodeWithData(nil)
			if err := node.SetCidBuilder(merkledag.V1CidPrefix()); err != nil {
				t.Fatal(err)
			}
			for _, child := range level[:min(174, len(level))] {
				if err := node.AddNodeLink("", child); err != nil {
					t.Fatal(err)
				}
			}
			level = level[min(174, len(level)):]
			above = append(above, node)
			batch = append(batch, node)
		}
		level = above
	}
	write(0)
	return level[0].Cid()
}
