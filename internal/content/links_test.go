package content_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

func (w *world) links(ctx context.Context, root ipld.Node, positions string) (out []api.BlockLinks, _ error) {
	for block, err := range content.New(w.deps).Links(caller.Self(ctx), api.NewCid(root.Cid()), strings.Fields(positions)) {
		if err != nil {
			return out, err
		}
		out = append(out, block)
	}
	return out, nil
}

func TestBlockLinks(t *testing.T) {
	w := newWorld(t)
	file := w.file(randomBytes(1, 9001))
	root := w.dir(named{"a", w.sharded(256, named{"file", file})}, named{"b", w.dir(named{"secret", file})})
	w.deny(pathOf(root) + "/b")
	got, err := w.links(t.Context(), root, "/ /0/0 /0 /1 /1/0")
	if err != nil || len(got) != 3 || w.reads.Load() != 3 {
		t.Fatalf("%+v, %v after %d reads; want three blocks, each read once", got, err, w.reads.Load())
	}
	if entry := got[2].Links[0]; entry.Name != "file" || entry.Cid.Cid != file.Cid() || entry.Leaf {
		t.Errorf("the entry of the sharded directory is %+v", entry)
	}
	if leaves := got[1].Links; len(leaves) < 2 || slices.ContainsFunc(leaves, func(l api.BlockLink) bool { return !l.Leaf }) {
		t.Errorf("the leaves are %+v", leaves)
	}
	for _, position := range []string{"0", "/2", "/-1", "/0/", "/0/0/0/0", "/99999999999999999999"} {
		if _, err := w.links(t.Context(), root, position); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("position %s: %v", position, err)
		}
	}
	w.deps.Permit = func(context.Context, api.Cid) (api.PinMode, error) { return api.ModeDirect, nil }
	if _, err := w.links(t.Context(), root, "/0"); api.CodeOf(err) != api.CodeForbidden {
		t.Errorf("below a direct pin: %v", err)
	}
}

// The answer for a position does not depend on those before it.
func FuzzBlockLinks(f *testing.F) {
	w := newWorld(f)
	root := w.dir(named{"a", w.file(randomBytes(1, 9001))}, named{"b", w.dir(named{"c", w.file(randomBytes(2, 9001))})})
	f.Add("/1/0/1 /0/0 / /1/0 /1 /x")
	f.Fuzz(func(t *testing.T, positions string) {
		all, err := w.links(t.Context(), root, positions)
		if err != nil && api.CodeOf(err) != api.CodeInvalid {
			t.Fatal(err)
		}
		for _, block := range all {
			if alone, err := w.links(t.Context(), root, block.Position); err != nil || !slices.Equal(alone[0].Links, block.Links) {
				t.Fatalf("%+v, but alone %+v, %v", block, alone, err)
			}
		}
	})
}
