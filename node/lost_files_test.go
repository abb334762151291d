package node

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// After database files are deleted, the node opens and does not claim the lost blocks.
func TestDatabaseFilesMissing(t *testing.T) {
	for pattern, stays := range map[string]bool{"*.blob": false, "*.sst": true, "MANIFEST-*": true, "marker.*": true, "OPTIONS-*": true} {
		t.Run(pattern, func(t *testing.T) {
			ctx := testContext(t)
			c := testConfig(t)
			_, pin, _ := stored(t, c)
			removeFiles(t, c.Dir, pattern)
			n := start(t, c)
			if complete, _, err := n.Complete(ctx, pin); complete != stays || err != nil {
				t.Errorf("complete is %v, %v", complete, err)
			}
			if pinned, err := n.Pinned(ctx, pin.Cid.Cid); pinned && !stays || err != nil {
				t.Errorf("pinned is %v, %v", pinned, err)
			}
			removed := 0
			if err := n.GC(ctx, func(api.RepoGCKey) { removed++ }); pattern != "OPTIONS-*" && (err == nil || removed > 0) {
				t.Errorf("collection removed %d blocks and ended with %v", removed, err)
			}
		})
	}
}

// Bit flips in the tables never make a small block read with wrong bytes. (INV-BYTES)
func TestCorruptTable(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	n, stop := startStoppable(t, c)
	var all []blocks.Block
	for i := range 5_000 {
		all = append(all, rawBlock(t, fmt.Appendf(random(t, 200), "%d", i)))
	}
	if err := n.PutBlocks(ctx, all); err != nil {
		t.Fatal(err)
	}
	stop()
	_, stop = startStoppable(t, c) // flushes the log to tables
	stop()
	files, err := filepath.Glob(filepath.Join(c.Dir, "pebbleds", "*.sst"))
	if err != nil {
		t.Fatal(err)
	}
	flipped := 0
	for _, f := range files {
		data, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		if len(data) < 500_000 {
			continue // holds no blocks
		}
		for at := len(data) / 4; at < len(data)/2; at += 100_000 { // in the data blocks
			data[at] ^= 4
			flipped++
		}
		if err := os.WriteFile(f, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if flipped == 0 {
		t.Fatalf("no table of %v holds the blocks", files)
	}
	n = startUnwatched(t, c)
	unread := 0
	for _, b := range all {
		got, err := n.ops.open.read(ctx, b.Cid())
		switch {
		case err != nil:
			unread++
		case !bytes.Equal(got.RawData(), b.RawData()):
			t.Fatalf("block %s is read as another", b.Cid())
		}
	}
	if unread == 0 || unread == len(all) || len(n.Damaged()) == 0 {
		t.Errorf("%d of %d blocks cannot be read, %d are said to be damaged", unread, len(all), len(n.Damaged()))
	}
	if err := n.GC(ctx, func(api.RepoGCKey) {}); err == nil {
		t.Error("a collection that cannot list all blocks ends well")
	}
	if stat, err := n.RepoStat(ctx); err == nil {
		t.Errorf("%d blocks of %d are counted as if they were all", stat.NumObjects, len(all))
	}
}

// A bit flip in the write-ahead log after a crash never makes a block read with wrong bytes. (INV-BYTES)
func TestCorruptLog(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	n := start(t, c)
	var all []blocks.Block
	for i := range 64 {
		all = append(all, rawBlock(t, random(t, 200+i*500)))
		if err := n.PutBlocks(ctx, all[i:]); err != nil { // singly, so that they go to the log
			t.Fatal(err)
		}
	}
	if err := n.Sync(ctx); err != nil {
		t.Fatal(err)
	}
	readAll := func(n *Node) (unread int) {
		t.Helper()
		for _, b := range all {
			got, err := n.ops.open.read(ctx, b.Cid())
			if err != nil {
				unread++
			} else if !bytes.Equal(got.RawData(), b.RawData()) {
				t.Errorf("block %s is read as another", b.Cid())
			}
		}
		return unread
	}
	crashed := testConfig(t)
	if err := os.CopyFS(crashed.Dir, os.DirFS(c.Dir)); err != nil {
		t.Fatal(err)
	}
	flip(t, crashed.Dir, "log", inOnePiece(t, crashed.Dir, all[32].RawData()))
	after := start(t, crashed)
	if unread := readAll(after); unread == 0 {
		t.Error("a block is read that is not on the disk")
	}
	if complete, missing, err := after.Complete(ctx, dataPin(all[32].Cid())); err != nil || complete || missing != all[32].Cid() {
		t.Errorf("complete is %v, missing %v, %v", complete, missing, err)
	}
	if unread := readAll(n); unread != 0 {
		t.Errorf("%d blocks of the other one cannot be read", unread)
	}
}

// inOnePiece returns a part of data that is contiguous in the write-ahead log, which has 32 KiB chunks.
func inOnePiece(t *testing.T, dir string, data []byte) []byte {
	t.Helper()
	logs, err := filepath.Glob(filepath.Join(dir, "pebbleds", "*.log"))
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range [][]byte{data[:50], data[50:100]} {
		for _, path := range logs {
			if log, err := os.ReadFile(path); err != nil {
				t.Fatal(err)
			} else if bytes.Contains(log, part) {
				return part
			}
		}
	}
	t.Fatalf("none of %d logs holds it", len(logs))
	return nil
}

// A pack lost while the node is stopped is detected after the start, without any read, and its pinned
// blocks are fetched again. (INV-PINNED)
func TestPackMissing(t *testing.T) {
	const leaf = 64 << 10
	ctx := testContext(t)
	c := testConfig(t)
	data := random(t, 20*leaf)
	const how = "pin=false&raw-leaves=true&chunker=size-65536"
	n, stop := startStoppable(t, c)
	add(t, n, data[:8*leaf], how)
	stop()
	n, stop = startStoppable(t, c) // starts a second pack
	pin := dataPin(add(t, n, data, how))
	if err := n.Pin(ctx, []api.Pin{pin}); err != nil {
		t.Fatal(err)
	}
	stop()
	edit(t, c.Dir, "car", data[:64], func(path string, _ []byte, _ int) {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	})
	n, stop = startStoppable(t, c)
	select {
	case <-n.DamageFound():
	case <-ctx.Done():
		t.Error("nobody is told of damage")
	}
	if got := len(n.Damaged()); got != 8 {
		t.Errorf("%d blocks are gone, want 8", got)
	}
	if complete, _, err := n.Complete(ctx, pin); err != nil || complete {
		t.Errorf("complete is %v, %v", complete, err)
	}
	other := start(t, testConfig(t))
	add(t, other, data, how)
	joinCluster(n, other)
	if err := n.Fetch(ctx, pin, []peer.AddrInfo{info(other)}, nil, nil); err != nil {
		t.Fatal(err)
	}
	stop()
	n = start(t, c)
	if complete, missing, err := n.Complete(ctx, pin); err != nil || !complete || len(n.Damaged()) > 0 {
		t.Errorf("%s is missing still, %v, and %d blocks are damaged", missing, err, len(n.Damaged()))
	}
}
