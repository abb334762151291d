package node

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// takeAway hides a disk's directory, as unmounting the disk does.
func takeAway(t *testing.T, dir string) (bringBack func()) {
	t.Helper()
	rename := func(from, to string) {
		if err := os.Rename(from, to); err != nil {
			t.Fatal(err)
		}
	}
	rename(dir, dir+".away")
	return func() { rename(dir+".away", dir) }
}

// A write or a pin that spans the loss of a disk fails, and later ones succeed. (INV-DISK)
func TestWorkSpanningDiskLoss(t *testing.T) {
	ctx, c := testContext(t), testConfig(t)
	c.Disks = []string{t.TempDir(), t.TempDir()}
	n := start(t, c)
	block := []blocks.Block{rawBlock(t, random(t, 100<<10))}
	pins, writer := []api.Pin{dataPin(block[0].Cid())}, new(writescope.Scope).In(ctx)
	if err := errors.Join(n.PutBlocks(writer, block), n.Fetch(ctx, pins[0], nil, nil, nil)); err != nil {
		t.Fatal(err)
	}
	used := n.Disks()[slices.IndexFunc(n.Disks(), func(d api.Disk) bool { return d.PackBytes > 0 })].Path
	takeAway(t, used)
	if pin, sync := n.Pin(ctx, pins), n.Sync(writer); !errors.Is(pin, errDiskLost) || !errors.Is(sync, errDiskLost) {
		t.Errorf("the pin ends with %v, and the sync with %v", pin, sync)
	}
	select {
	case <-n.DamageFound():
	case <-ctx.Done():
		t.Fatal("the lost block is not reported")
	}
	if !slices.ContainsFunc(n.Conditions(), func(c api.Condition) bool { return c.Name == api.AlertDisk && c.Subject == used }) {
		t.Errorf("the conditions are %+v", n.Conditions())
	}
	writer = new(writescope.Scope).In(ctx)
	if err := errors.Join(n.PutBlocks(writer, block), n.Sync(writer), n.Fetch(ctx, pins[0], nil, nil, nil), n.Pin(ctx, pins)); err != nil {
		t.Fatal(err)
	}
	if complete, _, err := n.Complete(ctx, pins[0]); err != nil || !complete || len(n.Damaged()) > 0 {
		t.Errorf("the pin is complete: %t, %v; %v are lost", complete, err, n.Damaged())
	}
}

// A disk with more blocks than can be recorded is reported as lost, also after a restart, and the node keeps its ID.
func TestLargeDiskLost(t *testing.T) {
	ctx, c := testContext(t), testConfig(t)
	c.Disks = []string{t.TempDir()}
	n, stop := startStoppable(t, c)
	if err := errors.Join(n.PutBlocks(ctx, []blocks.Block{rawBlock(t, random(t, 100<<10))}), n.Sync(ctx)); err != nil {
		t.Fatal(err)
	}
	before, _ := n.RepoID(ctx)
	fillRecords(ctx, t, n)
	stop()
	n, stop = startStoppable(t, c)
	takeAway(t, c.Disks[0])
	awaitLoss := func(n *Node) string {
		source := trackerseam.StoreOf(n).Losses()
		for tick := time.Tick(10 * time.Millisecond); ; <-tick {
			n.CheckDisks()
			if id, err := n.RepoID(ctx); err != nil || ctx.Err() != nil || id != before {
				t.Fatalf("the ID was %s, and is %s, %v, %v", before, id, err, ctx.Err())
			}
			if id := source.Loss().ID; id != "" {
				return id
			}
		}
	}
	first := awaitLoss(n)
	stop()
	if again := awaitLoss(start(t, c)); again != first {
		t.Errorf("the loss was %s, then %s", first, again)
	}
}

// fillRecords stores as many records of lost blocks as a node keeps. They count from its next start.
func fillRecords(ctx context.Context, t *testing.T, n *Node) {
	t.Helper()
	for i := range 10_000 {
		key := blockrepo.Key(rawBlock(t, []byte{byte(i), byte(i >> 8)}).Cid())
		if err := n.ops.open.store.Put(ctx, ds.NewKey("/holdfast/damaged/"+key.BaseNamespace()), []byte("it is gone")); err != nil {
			t.Fatal(err)
		}
	}
}

// A rebuilt database finds the blocks on all disks, also on one that comes back only afterwards.
func TestRebuildWithDisks(t *testing.T) {
	ctx, c := testContext(t), testConfig(t)
	disks := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	var stored []blocks.Block
	for i := range disks { // one block on each
		c.Disks = disks[i : i+1]
		n, stop := startStoppable(t, c)
		stored = append(stored, rawBlock(t, random(t, 100<<10)))
		if err := errors.Join(n.PutBlocks(ctx, stored[i:]), n.Pin(ctx, []api.Pin{dataPin(stored[i].Cid())})); err != nil {
			t.Fatal(err)
		}
		stop()
	}
	corruptFooters(t, c.Dir)
	bringBack := takeAway(t, disks[2])
	c.Disks = disks
	n := start(t, c)
	asideDir(t, c.Dir)
	if has, err := n.Has(ctx, []cid.Cid{stored[0].Cid(), stored[1].Cid(), stored[2].Cid()}); err != nil || !slices.Equal(has, []bool{true, true, false}) {
		t.Errorf("the blocks are %v, %v", has, err)
	}
	bringBack()
	for tick := time.Tick(10 * time.Millisecond); n.Disks()[3].State != api.DiskOK && ctx.Err() == nil; <-tick {
		n.CheckDisks()
	}
	for i, b := range stored {
		if data, err := n.LocalBlock(ctx, b.Cid()); err != nil || !bytes.Equal(data, b.RawData()) || n.Disks()[i+1].PackBytes == 0 {
			t.Errorf("block %d reads %d bytes, %v; the disks are %+v", i, len(data), err, n.Disks())
		}
	}
}

func TestDisksRefused(t *testing.T) {
	flatfs, inside := testConfig(t), testConfig(t)
	flatfs.BlockStore, flatfs.Disks = BlocksFlatfs, []string{t.TempDir()}
	inside.Disks = []string{filepath.Join(inside.Dir, "pebbleds-packs")}
	for want, c := range map[string]Config{"such as flatfs": flatfs, "is in the IPFS repository": inside} {
		n, err := New(c, testLogger())
		if err == nil {
			err = n.Run(testContext(t))
		}
		if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
