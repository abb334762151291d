package content_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

func (w *world) inspector() content.Inspector {
	return content.Inspector{Node: w, Peers: func(cid.Cid) contract.Reading { return w.fromPeers }}
}

func (w *world) contains(root ipld.Node, depth int, block cid.Cid) (bool, error) {
	return w.inspector().Contains(w.t.Context(), api.NewCid(root.Cid()), depth, api.NewCid(block))
}

func TestSearchReadsNoChunks(t *testing.T) {
	w := newWorld(t)
	raw, protobuf := w.file(randomBytes(1, 9*4096)), w.file(randomBytes(2, 8*4096+1)) // three inner blocks each
	root := w.dir(named{"a", raw}, named{"b", protobuf}, named{"c", raw})
	if found, err := w.contains(root, -1, w.symlink("elsewhere").Cid()); found || err != nil || w.reads.Load() != 7 {
		t.Errorf("found %t after %d reads: %v", found, w.reads.Load(), err)
	}
	for depth, want := range map[int]bool{0: false, 2: false, 3: true, -1: true} {
		for _, file := range []ipld.Node{raw, protobuf} {
			if found, err := w.contains(root, depth, cid.NewCidV1(cid.DagCBOR, w.lastLeaf(file).Cid().Hash())); found != want || err != nil {
				t.Errorf("depth %d: %t, %v", depth, found, err)
			}
		}
	}
	w.must(w.dag.Remove(t.Context(), raw.Cid()))
	if found, err := w.contains(root, -1, w.lastLeaf(protobuf).Cid()); !found || err != nil {
		t.Errorf("beside a missing block: %t, %v", found, err)
	}
	if _, err := w.contains(root, -1, w.lastLeaf(raw).Cid()); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("below a missing block: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := w.inspector().Contains(ctx, api.NewCid(root.Cid()), -1, api.NewCid(raw.Cid())); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
}

func TestInspectorNeedsOnlyTheLinkInAShardedDirectory(t *testing.T) {
	w := newWorld(t)
	var entries []named
	for i := range 50 {
		entries = append(entries, named{fmt.Sprint(i), w.file(randomBytes(byte(i), 11))})
	}
	root, file := w.dir(named{"all", w.sharded(8, entries...)}), entries[17].node.Cid()
	w.must(w.dag.Remove(t.Context(), file))
	if trace, err := w.inspector().Trace(t.Context(), api.Path(pathOf(root)+"/all/17")); len(trace) != 3 || trace[2].Cid != file {
		t.Errorf("%v, %v", trace, err)
	}
	if _, err := w.inspector().Trace(t.Context(), api.Path(pathOf(root)+"/all/50")); !errors.Is(err, content.ErrNoEntry) {
		t.Errorf("a missing entry: %v", err)
	}
	if found, err := w.contains(root, -1, file); !found {
		t.Errorf("not found: %v", err)
	}
}
