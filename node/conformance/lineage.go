package conformance

import (
	"context"
	"iter"
	"slices"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// lineage tests Has and Below with two roots that share a subtree, one of them incomplete.
func lineage(e *env) {
	a := e.start(Options{})
	root, all := tree("lineage", 3)
	shared := all[1].Cid()
	other := inner("other", shared, raw("nowhere").Cid())
	e.ok(a.PutBlocks(e.Context(), append([]blocks.Block{other}, all...)))

	has, err := a.Has(e.Context(), []cid.Cid{root, raw("nowhere").Cid(), all[2].Cid()})
	if err != nil || !slices.Equal(has, []bool{true, false, true}) {
		e.Fatalf("Has = %v, %v", has, err)
	}
	through := map[cid.Cid]cid.Cid{}
	e.ok(a.Below(e.Context(), each(root, other.Cid()), func(root, c cid.Cid) bool {
		if _, known := through[c]; !known {
			through[c] = root
		}
		return true
	}))
	for _, b := range all[1:] {
		if through[b.Cid()] != root {
			e.Errorf("%s is below %s; want %s", b.Cid(), through[b.Cid()], root)
		}
	}
	if len(through) != len(all) || through[raw("nowhere").Cid()] != other.Cid() {
		e.Errorf("%d links were found; want %d", len(through), len(all))
	}
	seen := 0
	e.ok(a.Below(e.Context(), each(root, other.Cid()), func(cid.Cid, cid.Cid) bool { seen++; return seen < 2 }))
	if seen != 2 {
		e.Errorf("visit was called %d times; want it to stop after 2", seen)
	}
	ctx, cancel := context.WithCancel(e.Context())
	cancel()
	if err := a.Below(ctx, each(root), func(cid.Cid, cid.Cid) bool { return true }); err == nil {
		e.Error("Below succeeded with a cancelled context")
	}
	a.stop()
	_, err = a.Has(e.Context(), []cid.Cid{root})
	e.code(err, api.CodeUnavailable)
}

func each(roots ...cid.Cid) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		for _, root := range roots {
			if !yield(recursive(root), nil) {
				return
			}
		}
	}
}
