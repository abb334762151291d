package dag

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"testing"

	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	mdtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/importer/balanced"
	"github.com/ipfs/boxo/ipld/unixfs/importer/helpers"
	"github.com/ipfs/boxo/ipld/unixfs/importer/trickle"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// Descent finds all links of every kind of file, and reads only blocks with links.
func TestDescent(t *testing.T) {
	for _, test := range []struct {
		name   string
		raw    bool
		layout func(*helpers.DagBuilderHelper) (ipld.Node, error)
	}{
		{"dag-pb leaves", false, balanced.Layout},
		{"raw leaves", true, balanced.Layout},
		{"trickle", false, trickle.Layout},
	} {
		t.Run(test.name, func(t *testing.T) {
			store := mdtest.Mock()
			content := make([]byte, 20_000)
			chance := rand.NewChaCha8([32]byte{1})
			_, _ = chance.Read(content)
			params := helpers.DagBuilderParams{Dagserv: store, RawLeaves: test.raw, Maxlinks: 5}
			builder, err := params.New(chunk.NewSizeSplitter(bytes.NewReader(content), 100))
			if err != nil {
				t.Fatal(err)
			}
			file, err := test.layout(builder)
			if err != nil {
				t.Fatal(err)
			}
			small := merkledag.NodeWithData(unixfs.FilePBData([]byte("small"), 5))
			folder := unixfs.EmptyDirNode()
			for name, node := range map[string]ipld.Node{"file": file, "small": small} {
				if err := store.Add(t.Context(), node); err != nil {
					t.Fatal(err)
				}
				if err := folder.AddNodeLink(name, node); err != nil {
					t.Fatal(err)
				}
			}
			if err := store.Add(t.Context(), folder); err != nil {
				t.Fatal(err)
			}
			below, inner := map[cid.Cid]bool{}, 0
			count(t, store, folder.Cid(), below, &inner)

			read := 0
			descent := Descent{Read: func(ctx context.Context, c cid.Cid) (blocks.Block, error) {
				read++
				return store.Get(ctx, c)
			}, Size: func(ctx context.Context, c cid.Cid) (int, error) {
				b, err := store.Get(ctx, c)
				if err != nil {
					return -1, err
				}
				return len(b.RawData()), nil
			}}
			found := map[cid.Cid]bool{}
			more, err := descent.Below(t.Context(), folder.Cid(), -1, func(c cid.Cid) bool { found[c] = true; return true })
			if err != nil || !more || len(found) != len(below) {
				t.Errorf("%d of %d blocks were found, %v", len(found), len(below), err)
			}
			if read != inner {
				t.Errorf("%d blocks were read; %d have links", read, inner)
			}
			again := 0
			if _, err := descent.Below(t.Context(), folder.Cid(), -1, func(cid.Cid) bool { again++; return true }); err != nil || again != 0 {
				t.Errorf("%d blocks were told of again, %v", again, err)
			}
		})
	}
}

// count walks the DAG below c and counts the blocks with links.
func count(t *testing.T, store ipld.DAGService, c cid.Cid, below map[cid.Cid]bool, inner *int) {
	t.Helper()
	node, err := store.Get(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	if len(node.Links()) > 0 {
		*inner++
	}
	for _, l := range node.Links() {
		if !below[l.Cid] {
			below[l.Cid] = true
			count(t, store, l.Cid, below, inner)
		}
	}
}

// Thirty levels that each link to the next twice, with more blocks in between than are remembered,
// give a billion paths to ten thousand blocks.
func TestDescentOfManyPaths(t *testing.T) {
	const levels, between, limit = 30, 300, 100
	all := map[cid.Cid]blocks.Block{}
	put := func(node *merkledag.ProtoNode) ipld.Node {
		all[node.Cid()] = node
		return node
	}
	folder := func(level int, entries ...ipld.Node) ipld.Node {
		node := merkledag.NodeWithData([]byte{byte(level)})
		for i, entry := range entries {
			if err := node.AddNodeLink(fmt.Sprintf("%05d", i), entry); err != nil {
				t.Fatal(err)
			}
		}
		return put(node)
	}
	top := folder(0)
	for level := range levels {
		entries := []ipld.Node{top}
		for i := range between {
			entries = append(entries, put(merkledag.NodeWithData(fmt.Appendf(nil, "%d/%d", level, i))))
		}
		top = folder(level+1, append(entries, top)...)
	}
	reads, found := 0, map[cid.Cid]bool{}
	descent := Descent{limit: limit, Read: func(_ context.Context, c cid.Cid) (blocks.Block, error) {
		reads++
		return all[c], nil
	}, Size: func(context.Context, cid.Cid) (int, error) { return 0, nil }}
	if _, err := descent.Below(t.Context(), top.Cid(), -1, func(c cid.Cid) bool { found[c] = true; return reads < 10*len(all) }); err != nil {
		t.Fatal(err)
	}
	if reads > 3*len(all) || len(found) < len(all)*99/100 {
		t.Errorf("%d reads found %d of %d blocks", reads, len(found), len(all))
	}
}

func TestRecent(t *testing.T) {
	r := Recent{Limit: 10}
	for i := range 25 {
		if !r.Visit(numbered(cid.DagProtobuf, i)) || r.Visit(numbered(cid.DagProtobuf, i)) {
			t.Errorf("number %d is new once", i)
		}
	}
	if r.Has(numbered(cid.DagProtobuf, 9)) || !r.Has(numbered(cid.DagProtobuf, 10)) || r.Has(numbered(cid.DagCBOR, 24)) {
		t.Error("other CIDs are remembered than the latest")
	}
}
