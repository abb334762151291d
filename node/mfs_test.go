package node

import (
	"net/http"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Another node can fetch and pin the root from Files although it has no stored block. The root is
// undefined if MFS is empty.
func TestFiles(t *testing.T) {
	ctx := testContext(t)
	c := testConfig(t)
	from, stop := startStoppable(t, c)
	to := start(t, testConfig(t))
	joinCluster(from, to)
	files := func() cid.Cid {
		t.Helper()
		root, err := from.Files(ctx)
		if err != nil {
			t.Fatal(err)
		}
		return root
	}
	if root := files(); root.Defined() {
		t.Errorf("a new node has files: %s", root)
	}
	data := random(t, 100<<10)
	file := add(t, from, data, "pin=false&chunker=size-8192")
	if code, body := rpc(t, from, "files/cp?arg=/ipfs/"+file.String()+"&arg=/copy"); code != http.StatusOK {
		t.Fatalf("files cp: %d %s", code, body)
	}
	<-from.FilesChanged()
	root := files()
	if code, body := rpc(t, from, "files/ls"); code != http.StatusOK || len(from.FilesChanged()) > 0 {
		t.Errorf("looking changes something: %d %s", code, body)
	}
	pin := dataPin(root)
	if err := to.Fetch(ctx, pin, []peer.AddrInfo{info(from)}, nil, nil); err != nil {
		t.Fatal(err)
	}
	if err := to.Pin(ctx, []api.Pin{pin}); err != nil {
		t.Fatal(err)
	}
	if err := to.GC(ctx, nil); err != nil {
		t.Fatal(err)
	}
	if complete, missing, err := to.Complete(ctx, dataPin(file)); err != nil || !complete {
		t.Errorf("the file is not kept: %s is missing, %v", missing, err)
	}
	if code, body := rpc(t, to, "ls?arg="+root.String()+"/"+from.ID().String()); code != http.StatusOK {
		t.Errorf("the files cannot be listed: %d %s", code, body)
	}
	if code, body := rpc(t, to, "files/cp?arg=/ipfs/"+root.String()+"&arg=/restored"); code != http.StatusOK {
		t.Errorf("the files cannot be put back: %d %s", code, body)
	}
	if _, body := rpc(t, to, "files/read?arg=/restored/"+from.ID().String()+"/copy"); string(body) != string(data) {
		t.Errorf("%d bytes were put back", len(body))
	}

	stop()
	c.StorageMax = 1 // full
	from = start(t, c)
	if again := files(); again != root {
		t.Errorf("after a restart the files are %s, and were %s", again, root)
	}
	if code, body := rpc(t, from, "files/rm?arg=/copy"); code != http.StatusOK {
		t.Fatalf("files rm: %d %s", code, body)
	}
	if root := files(); root.Defined() {
		t.Errorf("files are left: %s", root)
	}
}

// No tracker repairs MFS on a peer that does not hold its pin, so GC fetches the blocks whose links it needs.
func TestGCFetchesDamagedFiles(t *testing.T) {
	for _, damage := range []string{"lost", "corrupt"} {
		t.Run(damage, func(t *testing.T) {
			ctx, c := testContext(t), testConfig(t)
			if damage == "lost" {
				c.Disks = []string{t.TempDir(), t.TempDir()}
			}
			disks := c.Disks
			c.Disks = disks[:len(disks)/2]
			n, stop := startStoppable(t, c)
			other, data := start(t, testConfig(t)), random(t, 100<<10)
			file := add(t, n, data, "pin=false&raw-leaves=false") // one dag-pb block in a pack
			add(t, other, data, "pin=false&raw-leaves=false")
			if code, body := rpc(t, n, "files/cp?arg=/ipfs/"+file.String()+"&arg=/copy"); code != http.StatusOK {
				t.Fatalf("files cp: %d %s", code, body)
			}
			stop()
			if c.Disks = disks; damage == "lost" {
				takeAway(t, disks[0])
			} else {
				flip(t, c.Dir, "car", data[:64])
			}
			n = start(t, c)
			if _, err := n.LocalBlock(ctx, file); err == nil || n.GC(ctx, nil) == nil {
				t.Fatalf("GC must fail while no node has the block; reading it gives %v", err)
			}
			joinCluster(n, other)
			n.peers.connectHolder(ctx, n.ops.open, info(other))
			if err := n.GC(ctx, nil); err != nil {
				t.Fatal(err)
			}
			if _, err := n.LocalBlock(ctx, file); err != nil {
				t.Error(err)
			}
		})
	}
}
