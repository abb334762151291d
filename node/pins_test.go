package node

import (
	"errors"
	"testing"

	pinner "github.com/ipfs/boxo/pinning/pinner"
	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A depth-limited pin changed to a direct one keeps a single block, even after a crash between
// Kubo's pin and the record.
func TestFewerLevelsAfterACrash(t *testing.T) {
	ctx := testContext(t)
	leaf := rawBlock(t, []byte("below the root"))
	root := protobufBlock(t, leaf.Cid())
	n := start(t, testConfig(t))
	if err := n.PutBlocks(ctx, []blocks.Block{leaf, root}); err != nil {
		t.Fatal(err)
	}
	mode, err := api.ModeOfDepth(1)
	if err != nil {
		t.Fatal(err)
	}
	pin := dataPin(root.Cid())
	pin.Mode = mode
	if err := n.Pin(ctx, []api.Pin{pin}); err != nil {
		t.Fatal(err)
	}
	if err := n.ops.open.core.Pinning.PinWithMode(ctx, root.Cid(), pinner.Direct, clusterPinName); err != nil {
		t.Fatal(err)
	}
	pin.Mode = api.ModeDirect
	if err := n.Pin(ctx, []api.Pin{pin}); err != nil {
		t.Fatal(err)
	}
	if err := n.GC(ctx, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := n.ops.open.read(ctx, root.Cid()); err != nil {
		t.Errorf("the root: %v", err)
	}
	if _, err := n.ops.open.read(ctx, leaf.Cid()); err == nil {
		t.Error("what is below the root is kept")
	}
}

// A CID that occurs twice in one call gets one pin, with the last mode.
func TestPinnedTwiceAtOnce(t *testing.T) {
	ctx := testContext(t)
	n := start(t, testConfig(t))
	modes := map[api.PinMode]pinner.Mode{api.ModeRecursive: pinner.Recursive, api.ModeDirect: pinner.Direct}
	for first := range modes {
		for last, want := range modes {
			b := rawBlock(t, []byte(first+last))
			pins := []api.Pin{dataPin(b.Cid()), dataPin(b.Cid())}
			pins[0].Mode, pins[1].Mode = first, last
			if err := errors.Join(n.PutBlocks(ctx, []blocks.Block{b}), n.Pin(ctx, pins)); err != nil {
				t.Fatal(err)
			}
			present, err := lookupKuboPins(ctx, n.ops.open.core.Pinning, b.Cid())
			if err != nil || present[b.Cid()][want] != clusterPinName {
				t.Errorf("%s, then %s: Kubo has %v, %v", first, last, present, err)
			}
		}
	}
}
