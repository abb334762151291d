package node

import (
	"slices"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
)

func mustSurvey(t testing.TB, n *Node, survey reuse.Survey) reuse.Finding {
	t.Helper()
	found, err := n.KeepDAG(t.Context(), survey, func(uint64) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// (INV-KEPT)
func TestLeaseProtectsReusedBlocks(t *testing.T) {
	n, ctx := start(t, testConfig(t)), testContext(t)
	root, single := wideDAG(t, n, 200, -1), rawBlock(t, []byte("single"))
	if err := n.PutBlocks(ctx, []blocks.Block{single}); err != nil {
		t.Fatal(err)
	}
	release, err := n.Lease(ctx)
	if err != nil {
		t.Fatal(err)
	}
	kept, err := n.KeepBlocks(ctx, []cid.Cid{rawBlock(t, []byte("absent")).Cid(), single.Cid()})
	if found := mustSurvey(t, n, reuse.Survey{Root: api.NewCid(root)}); err != nil || !slices.Equal(kept, []bool{false, true}) || !found.Complete() {
		t.Fatalf("%v, %+v, %v", kept, found, err)
	}
	for _, leased := range []bool{true, false} {
		if err := n.GC(ctx, nil); err != nil {
			t.Fatal(err)
		}
		for _, c := range []cid.Cid{root, single.Cid()} {
			if missing, err := n.Check(ctx, dataPin(c), 0, nil); err != nil || missing.Defined() == leased {
				t.Errorf("leased %t: %s lacks %s after GC, %v", leased, c, missing, err)
			}
		}
		release()
	}
}

// An add therefore sends the block, which repairs it. (INV-BYTES)
func TestCorruptBlockIsNotReused(t *testing.T) {
	for name, reused := range map[string]func(n *Node, root api.Cid, leaf cid.Cid) bool{
		"block": func(n *Node, _ api.Cid, leaf cid.Cid) bool {
			kept, err := n.KeepBlocks(t.Context(), []cid.Cid{leaf})
			return err == nil && kept[0]
		},
		"survey": func(n *Node, root api.Cid, leaf cid.Cid) bool {
			return !slices.Contains(mustSurvey(t, n, reuse.Survey{Root: root, Verify: true}).Missing, api.NewCid(leaf))
		},
	} {
		c := testConfig(t)
		data, pin, leaf := stored(t, c)
		flip(t, c.Dir, "car", leafOf(data))
		n := start(t, c)
		if reused(n, pin.Cid, leaf) || mustSurvey(t, n, reuse.Survey{Root: pin.Cid, Base: pin.Cid}).Complete() {
			t.Errorf("%s: a corrupt block is reused", name)
		}
		if err := n.PutBlocks(t.Context(), []blocks.Block{rawBlock(t, leafOf(data))}); err != nil || !reused(n, pin.Cid, leaf) {
			t.Errorf("%s: the block is not repaired, %v", name, err)
		}
	}
}

func TestSurveySkipsOnlyAPinnedBase(t *testing.T) {
	n := start(t, testConfig(t))
	survey := reuse.Survey{Base: api.NewCid(wideDAG(t, n, 1740, -1)), Root: api.NewCid(wideDAG(t, n, 1740, 7))}
	all := mustSurvey(t, n, survey)
	if err := n.Pin(t.Context(), []api.Pin{dataPin(survey.Base.Cid)}); err != nil {
		t.Fatal(err)
	}
	if changed := mustSurvey(t, n, survey); !changed.Complete() || all.Bytes < 1740*64 || changed.Bytes > all.Bytes/5 {
		t.Errorf("%+v with the base, %+v without", changed, all)
	}
}

// BenchmarkSurvey checks an update of one in a million blocks.
func BenchmarkSurvey(b *testing.B) {
	n := start(b, testConfig(b))
	old, root := api.NewCid(wideDAG(b, n, 1e6, -1)), api.NewCid(wideDAG(b, n, 1e6, 7))
	if err := n.Pin(b.Context(), []api.Pin{dataPin(old.Cid)}); err != nil {
		b.Fatal(err)
	}
	for name, survey := range map[string]reuse.Survey{"default": {Root: root, Base: old}, "customer": {Root: root, Namespace: "acme"}} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if found := mustSurvey(b, n, survey); !found.Complete() {
					b.Fatal(found)
				}
			}
		})
	}
}
