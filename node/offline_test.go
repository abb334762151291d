package node

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/corerepo"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// These tests change a repository while its node is stopped.

const inPacks = "pin=false&raw-leaves=true&chunker=size-65536"

// Pins that Kubo has removed or collected are not reported as kept. (INV-PINNED)
func TestPinsRemovedByKubo(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	n, stop := startStoppable(t, c)
	file := func() api.Pin { return dataPin(add(t, n, random(t, 4*chunk), "pin=false&chunker=size-8192")) }
	stays, removed, levels := file(), file(), file()
	var err error
	if levels.Mode, err = api.ModeOfDepth(1); err != nil {
		t.Fatal(err)
	}
	if err := n.Pin(ctx, []api.Pin{stays, removed, levels}); err != nil {
		t.Fatal(err)
	}
	kept := func(want ...bool) {
		t.Helper()
		if got, err := n.Kept(ctx, []cid.Cid{stays.Cid.Cid, removed.Cid.Cid, levels.Cid.Cid}); err != nil || !slices.Equal(got, want) {
			t.Errorf("kept are %v, %v; want %v", got, err, want)
		}
	}
	kept(true, true, true)
	stop()
	withKubo(t, c.Dir, func(ctx context.Context, kubo *core.IpfsNode) {
		if err := errors.Join(kubo.Pinning.Unpin(ctx, removed.Cid.Cid, true), corerepo.GarbageCollect(kubo, ctx)); err != nil {
			t.Fatal(err)
		}
	})
	n = start(t, c)
	kept(true, false, false)
}

// The blocks that were cut off a pack are reported after the start, although nothing reads them. (INV-PINNED)
func TestPackTruncated(t *testing.T) {
	const leaf = 64 << 10
	ctx := testContext(t)
	c := testConfig(t)
	data := random(t, 20*leaf)
	n, stop := startStoppable(t, c)
	pin := dataPin(add(t, n, data, inPacks))
	if err := n.Pin(ctx, []api.Pin{pin}); err != nil {
		t.Fatal(err)
	}
	stop()
	edit(t, c.Dir, "car", data[:64], func(path string, content []byte, _ int) {
		if err := os.Truncate(path, int64(len(content)-2*leaf-leaf/2)); err != nil {
			t.Fatal(err)
		}
	})
	for range 2 {
		n, stop = startStoppable(t, c)
		select {
		case <-n.DamageFound():
		case <-ctx.Done():
			t.Fatal("no damage is reported")
		}
		if got := len(n.Damaged()); got != 3 {
			t.Errorf("%d blocks are reported as damaged, want 3", got)
		}
		stop()
	}
	n, other := start(t, c), start(t, testConfig(t))
	add(t, other, data, inPacks)
	joinCluster(n, other)
	if err := errors.Join(n.Fetch(ctx, pin, []peer.AddrInfo{info(other)}, nil, nil), n.GC(ctx, nil)); err != nil {
		t.Fatal(err)
	}
	if complete, missing, err := n.Complete(ctx, pin); err != nil || !complete || len(n.Damaged()) > 0 {
		t.Errorf("%s is still missing, %v, and %d blocks are damaged", missing, err, len(n.Damaged()))
	}
	// The repair may be faster than the next report to the leader.
	if alerts := n.Conditions(); len(alerts) != 1 || alerts[0].Name != api.AlertDamage || !strings.Contains(alerts[0].Message, "3 corrupt blocks") {
		t.Errorf("after the repair the conditions are %+v", alerts)
	}
}

// A node starts without the root block of MFS, keeps MFS unchanged, and fetches the block.
func TestFilesRootMissing(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	c.Dir, c.StallTimeout = kuboRepo(t, ""), 100*time.Millisecond
	n, stop := startStoppable(t, c)
	other := start(t, testConfig(t))
	joinCluster(n, other)
	must := func(command string) string {
		t.Helper()
		code, body := rpc(t, n, command)
		if code != http.StatusOK {
			t.Fatalf("%s: %d %s", command, code, body)
		}
		return body
	}
	must("files/mkdir?arg=/site")
	before := must("files/stat?arg=/")
	top, err := n.ops.open.core.FilesRoot.GetDirectory().GetNode()
	if err != nil {
		t.Fatal(err)
	}
	tree, err := n.Files(ctx)
	if err == nil {
		err = other.Fetch(ctx, dataPin(tree), []peer.AddrInfo{info(n)}, nil, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	stop()
	files, err := filepath.Glob(filepath.Join(c.Dir, "blocks", "*", blockrepo.Key(top.Cid()).BaseNamespace()+".data"))
	if err != nil || len(files) != 1 || os.Remove(files[0]) != nil {
		t.Fatalf("the root block is in %v, %v", files, err)
	}

	n, stop = startStoppable(t, c) // without peers
	if root, err := n.Files(ctx); err == nil {
		t.Errorf("MFS is reported as %v", root)
	}
	if code, body := rpc(t, n, "files/mkdir?arg=/other"); code == http.StatusOK || !strings.Contains(body, top.Cid().String()) {
		t.Errorf("a write to MFS is answered with %d %s", code, body)
	}
	if err := n.GC(ctx, nil); err == nil {
		t.Error("garbage is collected although the content of MFS is unknown")
	}
	if alerts := n.Conditions(); !slices.ContainsFunc(alerts, func(c api.Condition) bool { return c.Name == api.AlertDamage && strings.Contains(c.Message, "MFS") }) {
		t.Errorf("the conditions are %+v", alerts)
	}
	stop()

	n, stop = startStoppable(t, c)
	joinCluster(n, other)
	select {
	case <-n.FilesChanged():
	case <-ctx.Done():
		t.Fatal("the root block was not fetched")
	}
	if after := must("files/stat?arg=/"); after != before {
		t.Errorf("MFS was %s and is %s", before, after)
	}
	must("files/mkdir?arg=/new")
	stop()
	n = start(t, c)
	if list := must("files/ls"); !strings.Contains(list, `"site"`) || !strings.Contains(list, `"new"`) {
		t.Errorf("after a restart MFS has %s", list)
	}
}

// Free space is that of the disk that blocks are written to.
func TestBlocksOnAnotherDisk(t *testing.T) {
	for name, repo := range map[string]func() string{"blocks": func() string { return kuboRepo(t, "") }, "pebbleds-packs": t.TempDir} {
		t.Run(name, func(t *testing.T) {
			elsewhere, err := os.MkdirTemp("/dev/shm", "blocks")
			if err != nil {
				t.Skip("no second file system: ", err)
			}
			t.Cleanup(func() { _ = os.RemoveAll(elsewhere) })
			c := testConfig(t)
			c.Dir, c.Reserve = repo(), 1
			here, _, err1 := reserve.DiskSpace(c.Dir)
			there, _, err2 := reserve.DiskSpace(elsewhere)
			if err := errors.Join(err1, err2, os.Symlink(elsewhere, filepath.Join(c.Dir, name))); err != nil {
				t.Fatal(err)
			}
			distance := func(a, b uint64) uint64 { return max(a, b) - min(a, b) }
			if distance(here, there) < 2<<30 {
				t.Skip("both file systems have about the same free space")
			}
			free, err := start(t, c).Free(t.Context())
			if err != nil || distance(free, there) > distance(free, here) {
				t.Errorf("%d bytes are free, %v; the repository's disk has %d and the blocks' disk %d", free, err, here, there)
			}
		})
	}
}
