package node

import (
	"errors"
	"fmt"
	"runtime"
	"testing"

	pinner "github.com/ipfs/boxo/pinning/pinner"
	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

func TestCycleOfEachStrategy(t *testing.T) {
	t.Parallel()
	leaf, unpinned := rawBlock(t, []byte("leaf")), rawBlock(t, []byte("unpinned"))
	inner, direct := protobufBlock(t, leaf.Cid()), protobufBlock(t, unpinned.Cid())
	root := protobufBlock(t, inner.Cid(), leaf.Cid())
	all := []blocks.Block{root, direct, inner, leaf, unpinned}
	for provide, count := range map[Provide]int{ProvideRoots: 2, ProvidePinned: 4, ProvideAll: 5} {
		n, ctx := inDHT(t, deadAddr, provide), testContext(t)
		pins := []api.Pin{dataPin(root.Cid()), {Cid: api.NewCid(direct.Cid()), PinOptions: api.PinOptions{Mode: api.ModeDirect}}}
		if err := errors.Join(n.PutBlocks(ctx, all), n.Pin(ctx, pins)); err != nil {
			t.Fatal(err)
		}
		keys, err := n.ops.current().core.ProvidingKeyChanFunc(ctx)
		if err != nil {
			t.Fatal(err)
		}
		listed := map[string]bool{}
		for c := range keys {
			listed[string(c.Hash())] = true
		}
		for i, b := range all {
			if want := i < count; listed[string(b.Cid().Hash())] != want {
				t.Errorf("%s: block %d is listed: %t", provide, i, !want)
			}
		}
	}
}

// Halfway through the pins, a listing has no object in memory for each.
func TestScalePinListingsStream(t *testing.T) {
	slow.Test(t)
	pins, ctx := gendag.Blocks(40_000), t.Context()
	n := inDHT(t, deadAddr, ProvidePinned)
	o := n.ops.current()
	for i := 0; i < pins; {
		batch, err := o.store.Batch(ctx)
		writer := blockrepo.NewPinWriter(batch, "a user's")
		for end := min(i+1000, pins); i < end && err == nil; i++ {
			err = writer.Add(ctx, rawBlock(t, fmt.Append(nil, i)).Cid(), pinner.Recursive)
		}
		if err := errors.Join(err, batch.Commit(ctx)); err != nil {
			t.Fatal(err)
		}
	}
	objects := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapObjects)
	}
	for name, list := range map[string]func(each func()){
		"a reprovide cycle": func(each func()) {
			keys, err := o.core.ProvidingKeyChanFunc(ctx)
			if err != nil {
				t.Fatal(err)
			}
			for range keys {
				each()
			}
		},
		"the users' pins": func(each func()) {
			for range n.UserPins(ctx) {
				each()
			}
		},
	} {
		before, listed, grown := objects(), 0, 0
		list(func() {
			if listed++; listed == pins/2 {
				grown = objects() - before
			}
		})
		if t.Logf("%s: %d more objects for %d of %d pins", name, grown, listed, pins); listed != pins || grown > pins {
			t.Fail()
		}
	}
}
