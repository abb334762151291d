package gendag

import (
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

func TestFile(t *testing.T) {
	for leaves, want := range map[int]int{1: 1, 2: 3, Fanout: Fanout + 1, Fanout + 1: Fanout + 4} {
		all := slices.Collect(File{Seed: 1, Leaves: leaves, LeafBytes: 20}.All())
		var seen dag.Set
		size, linked := uint64(0), 0
		for _, b := range all {
			links, err := dag.Links(b)
			linked, size = linked+len(links), size+uint64(len(b.RawData()))
			if unseen := slices.DeleteFunc(links, seen.Has); err != nil || len(unseen) > 0 || !seen.Visit(b.Cid()) {
				t.Fatalf("%d leaves: %s is repeated, or precedes its children %v: %v", leaves, b.Cid(), unseen, err)
			}
		}
		root := all[len(all)-1]
		if declared := dag.DeclaredSize(root.Cid(), root.RawData()); len(all) != want || linked != want-1 || declared != size {
			t.Errorf("%d leaves: %d blocks, %d links, %d bytes, of which the root declares %d", leaves, len(all), linked, size, declared)
		}
	}
}
