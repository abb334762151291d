package node

import (
	"context"
	"fmt"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	format "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// shapes returns DAGs that are hard to traverse. The last block of each is its root.
func shapes(t *testing.T, size int) map[string][]blocks.Block {
	chain := []blocks.Block{rawBlock(t, []byte("the end of a chain"))}
	for range size / 10 {
		chain = append(chain, protobufBlock(t, chain[len(chain)-1].Cid()))
	}
	const width = 1000
	var wide []blocks.Block
	var folders []cid.Cid
	for i := range size / width {
		var files []cid.Cid
		for j := range width {
			file := rawBlock(t, fmt.Append(nil, "file ", i, j))
			wide, files = append(wide, file), append(files, file.Cid())
		}
		folder := protobufBlock(t, files...)
		wide, folders = append(wide, folder), append(folders, folder.Cid())
	}
	wide = append(wide, protobufBlock(t, folders...))
	leaf := protobufBlock(t, chain[0].Cid())
	paths := []blocks.Block{chain[0], leaf}
	for i := range 30 {
		last := paths[len(paths)-1].Cid()
		between := protobufBlock(t, leaf.Cid(), rawBlock(t, nil).Cid(), last)
		if i == 0 {
			between = leaf
		}
		paths = append(paths, between, protobufBlock(t, last, between.Cid(), last))
	}
	return map[string][]blocks.Block{"a chain": chain, "many small blocks": wide, "a billion paths": paths, "sharded folders": sharded(t, 10, size/400)}
}

// written records added blocks in order. It does not support reads.
type written struct {
	format.DAGService
	all []blocks.Block
}

func (w *written) Add(_ context.Context, n format.Node) error {
	w.all = append(w.all, n)
	return nil
}

// sharded returns nested directories, levels deep. Each has the given number of files and is
// sharded with a fanout of eight.
func sharded(t *testing.T, levels, files int) []blocks.Block {
	w := &written{}
	var inner format.Node
	for level := range levels {
		folder, err := hamt.NewShard(w, 8)
		if err != nil {
			t.Fatal(err)
		}
		folder.SetCidBuilder(merkledag.V1CidPrefix())
		for i := range files {
			if err := folder.Set(t.Context(), fmt.Sprint("file ", i), merkledag.NewRawNode(fmt.Append(nil, "file ", level, i))); err != nil {
				t.Fatal(err)
			}
		}
		if inner != nil {
			err = folder.Set(t.Context(), "folder", inner)
		}
		if err == nil {
			inner, err = folder.Node()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return w.all
}

// Deep, wide and exponentially branching DAGs are fetched, pinned, checked, kept by GC and removed
// once unpinned. DAG_BLOCKS is the size of the wide one; the deep one has a tenth of that.
func TestShapes(t *testing.T) {
	slow.Test(t)
	for name, all := range shapes(t, sizeFrom("DAG_BLOCKS", 20_000)) {
		t.Run(name, func(t *testing.T) {
			a, c := start(t, testConfig(t)), testConfig(t)
			c.Lend, _ = lending(a, -1) // bitswap takes 20 ms for each level
			b := start(t, c)
			b.scratch.Threshold = 1 << 10
			joinCluster(a, b)
			ctx, root := t.Context(), dataPin(all[len(all)-1].Cid())
			for rest := all; len(rest) > 0; rest = rest[min(len(rest), 1000):] {
				if err := a.PutBlocks(ctx, rest[:min(len(rest), 1000)]); err != nil {
					t.Fatal(err)
				}
			}
			if err := b.Fetch(ctx, root, []peer.AddrInfo{info(a)}, nil, nil); err != nil {
				t.Fatal(err)
			}
			if err := b.Pin(ctx, []api.Pin{root}); err != nil {
				t.Fatal(err)
			}
			removed := 0
			count := func(api.RepoGCKey) { removed++ }
			if err := b.GC(ctx, count); err != nil || removed > 0 {
				t.Errorf("a collection removed %d blocks, %v", removed, err)
			}
			if whole, missing, err := b.Complete(ctx, root); err != nil || !whole {
				t.Errorf("%s is missing, %v", missing, err)
			}
			if err := b.Unpin(ctx, []cid.Cid{root.Cid.Cid}); err != nil {
				t.Fatal(err)
			}
			if err := b.GC(ctx, count); err != nil || removed < len(all)/2 {
				t.Errorf("a collection removed %d blocks of %d, %v", removed, len(all), err)
			}
		})
	}
}
