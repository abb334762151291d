package node

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// A rebuild keeps the pins whose roots are on a disk that is mounted late.
func TestRebuildKeepsPinsOfAbsentDisk(t *testing.T) {
	ctx, c := testContext(t), testConfig(t)
	c.Disks = []string{t.TempDir()}
	n, stop := startStoppable(t, c)
	cluster, user := rawBlock(t, random(t, 100<<10)), rawBlock(t, random(t, 101<<10))
	if err := errors.Join(n.PutBlocks(ctx, []blocks.Block{cluster, user}), n.Pin(ctx, []api.Pin{dataPin(cluster.Cid())}),
		n.ops.open.core.Pinning.PinWithMode(ctx, user.Cid(), pinner.Recursive, "mine")); err != nil {
		t.Fatal(err)
	}
	stop()
	corruptFooters(t, c.Dir)
	bringBack := takeAway(t, c.Disks[0])
	_, stop = startStoppable(t, c)
	stop()
	bringBack()
	n = start(t, c)
	if err := errors.Join(os.RemoveAll(asideDir(t, c.Dir)), n.GC(ctx, nil)); err != nil {
		t.Fatal(err)
	}
	if has, err := n.Has(ctx, []cid.Cid{cluster.Cid(), user.Cid()}); err != nil || slices.Contains(has, false) {
		t.Errorf("after GC the pinned blocks are %v, %v", has, err)
	}
	if pinned, err := n.Pinned(ctx, cluster.Cid()); !pinned || userPinNames(t, n)[user.Cid()] != "mine" {
		t.Errorf("the cluster's pin is kept: %t, %v; the user's pins are %v", pinned, err, userPinNames(t, n))
	}
}

// GC keeps the blocks below one that may be on an absent disk, also after that disk is given up. (INV-KEPT)
func TestGCWithAbsentDisk(t *testing.T) {
	slow.Test(t)
	ctx, c := t.Context(), testConfig(t) // with the race detector, this can take over a minute
	leaf, root := rawBlock(t, []byte("in the database")), merkledag.NodeWithData(random(t, 100<<10))
	if err := root.AddNodeLink("leaf", &merkledag.RawNode{Block: leaf}); err != nil {
		t.Fatal(err)
	}
	c.Disks = []string{t.TempDir()}
	unobtainable := merkledag.NodeWithData([]byte("never stored"))
	c.Wanted = func() contract.Wanted {
		return func(_ context.Context, keep func(api.Pin) bool) error {
			keep(dataPin(root.Cid()))
			keep(dataPin(unobtainable.Cid()))
			return nil
		}
	}
	n, stop := startStoppable(t, c)
	if err := errors.Join(n.PutBlocks(ctx, []blocks.Block{leaf, root}), n.Sync(ctx)); err != nil {
		t.Fatal(err)
	}
	fillRecords(ctx, t, n) // a block that is recorded as lost stops GC by itself
	stop()
	takeAway(t, c.Disks[0])
	n, stop = startStoppable(t, c)
	hasLeaf := func() bool {
		has, err := n.Has(ctx, []cid.Cid{leaf.Cid()})
		return err == nil && has[0]
	}
	if err := n.GC(ctx, nil); !hasLeaf() || api.CodeOf(err) != api.CodeUnavailable ||
		!strings.Contains(err.Error(), c.Disks[0]) || !strings.Contains(err.Error(), "disks retire --force") {
		t.Fatalf("GC ends with %v; the leaf is kept: %t", err, hasLeaf())
	}
	if err := n.ChangeDisk(ctx, api.DiskRequest{Path: c.Disks[0], Retire: true, Force: true}); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second time, the disk is no longer known
		if err := n.GC(ctx, nil); !hasLeaf() || api.CodeOf(err) != api.CodeUnavailable || !strings.Contains(err.Error(), root.Cid().String()) {
			t.Fatalf("after the retirement GC ends with %v; the leaf is kept: %t", err, hasLeaf())
		}
		stop()
		c.Disks = nil
		n, stop = startStoppable(t, c)
	}
	if err := errors.Join(n.PutBlocks(ctx, []blocks.Block{root}), n.GC(ctx, nil)); err != nil || !hasLeaf() {
		t.Errorf("with the root back, GC ends with %v; the leaf is kept: %t", err, hasLeaf())
	}
}

// GC finds an older copy of a lost block, although it cannot mark without that block.
func TestGCFindsOlderCopy(t *testing.T) {
	ctx, c := testContext(t), testConfig(t)
	root, disks := merkledag.NodeWithData(random(t, 100<<10)), []string{t.TempDir(), t.TempDir()}
	var bringBack []func()
	for i, disk := range disks {
		c.Disks = disks[:i+1]
		n, stop := startStoppable(t, c)
		if err := errors.Join(n.PutBlocks(ctx, []blocks.Block{root}), n.Pin(ctx, []api.Pin{dataPin(root.Cid())})); err != nil {
			t.Fatal(err)
		}
		stop()
		bringBack = append(bringBack, takeAway(t, disk))
	}
	bringBack[0]()
	n := start(t, c)
	if err := errors.Join(n.ChangeDisk(ctx, api.DiskRequest{Path: disks[1], Retire: true, Force: true}), n.GC(ctx, nil)); err != nil {
		t.Fatal(err)
	}
	if complete, _, err := n.Complete(ctx, dataPin(root.Cid())); err != nil || !complete {
		t.Errorf("the pin is complete: %t, %v", complete, err)
	}
}

// A block that never arrived stops GC only while an absent disk may have blocks that the index lacks.
func TestGCWithAbsentDiskAndPendingPin(t *testing.T) {
	ctx, c := testContext(t), testConfig(t)
	c.Disks = []string{t.TempDir()}
	c.Wanted = func() contract.Wanted {
		return func(_ context.Context, keep func(api.Pin) bool) error {
			keep(dataPin(merkledag.NodeWithData([]byte("never stored")).Cid()))
			return nil
		}
	}
	collect := func(n *Node) error {
		return errors.Join(n.PutBlocks(ctx, []blocks.Block{rawBlock(t, []byte("garbage"))}), n.GC(ctx, nil))
	}
	n, stop := startStoppable(t, c)
	if err := errors.Join(n.PutBlocks(ctx, []blocks.Block{rawBlock(t, random(t, 100<<10))}), n.Sync(ctx)); err != nil {
		t.Fatal(err)
	}
	stop()
	takeAway(t, c.Disks[0])
	c.Disks = append(c.Disks, t.TempDir())
	n, stop = startStoppable(t, c)
	if err := collect(n); err != nil {
		t.Errorf("with the disk's blocks in the index: %v", err)
	}
	stop()
	corruptFooters(t, c.Dir)
	n = start(t, c)
	if err := errors.Join(os.RemoveAll(asideDir(t, c.Dir)), collect(n)); err == nil || !strings.Contains(err.Error(), "disks retire --force") {
		t.Errorf("after a rebuild without the disk, GC ends with %v", err)
	}
}
