package mark

import (
	"fmt"
	"math/rand/v2"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// Roots are marked to exactly their depth, regardless of order and shared blocks. (INV-PINNED)
func TestDepthLimits(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 3))
		var all []blocks.Block
		links := map[cid.Cid][]cid.Cid{}
		for i := range 60 {
			var to []cid.Cid
			for range r.IntN(4) {
				if i > 0 {
					to = append(to, all[max(0, len(all)-1-r.IntN(8))].Cid())
				}
			}
			b := blockOf(t, fmt.Sprint(seed, i), to...)
			all, links[b.Cid()] = append(all, b), to
		}
		has, want := storeOf(all...), map[cid.Cid]bool{}
		has.heads = seed%2 == 0
		strict := scratchOf(int(seed%5)*3).New(has, nil, has)
		loose := strict
		for round := range 4 {
			if round == 2 {
				loose = strict.dir.New(has, strict, has)
			}
			var roots []Root
			for range 1 + r.IntN(3) {
				root := Root{Cid: all[r.IntN(len(all))].Cid(), Complete: round < 2, Levels: uint8(r.IntN(6))}
				roots = append(roots, root)
				for level, at := 1, []cid.Cid{root.Cid}; len(at) > 0 && (root.Levels == 0 || level <= int(root.Levels)); level++ {
					next := map[cid.Cid]bool{}
					for _, c := range at {
						want[c] = true
						for _, link := range links[c] {
							next[link] = true
						}
					}
					at = at[:0]
					for c := range next {
						at = append(at, c)
					}
				}
			}
			if err := loose.Run(t.Context(), from(roots...)); err != nil {
				t.Fatal(err)
			}
		}
		for _, b := range all {
			if keeps(t, loose, b.Cid()) != want[b.Cid()] {
				t.Errorf("seed %d: block %s is kept: %v", seed, b.Cid(), !want[b.Cid()])
			}
		}
	}
}
