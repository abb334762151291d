package dag

import (
	"math/rand/v2"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// shape is a DAG of numbered blocks, each of which links to earlier ones.
type shape struct {
	all   []blocks.Block
	links map[cid.Cid][]cid.Cid
}

func randomShape(r *rand.Rand, count int) shape {
	s := shape{links: map[cid.Cid][]cid.Cid{}}
	for i := range count {
		c := numbered(cid.DagProtobuf, i)
		if i < count/3 {
			c = numbered(cid.Raw, i)
		}
		var links []cid.Cid
		for range r.IntN(5) {
			if i >= count/3 {
				links = append(links, s.all[len(s.all)-1-r.IntN(min(len(s.all), 12))].Cid())
			}
		}
		s.links[c] = links
		s.all = append(s.all, linking(c, links...))
	}
	return s
}

// within returns the shortest distance of every block at most depth levels below root.
func (s shape) within(root cid.Cid, depth int) map[cid.Cid]int {
	found, level := map[cid.Cid]int{root: 0}, []cid.Cid{root}
	for at := 1; at <= depth; at++ {
		var next []cid.Cid
		for _, c := range level {
			for _, link := range s.links[c] {
				if _, known := found[link]; !known {
					found[link] = at
					next = append(next, link)
				}
			}
		}
		level = next
	}
	return found
}

// A depth-limited walk finds every block within the depth by its shortest path, in any visiting
// order, and counts each block once.
func TestDepthLimitedWalk(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 2))
		s := randomShape(r, 60)
		root, depth := s.all[len(s.all)-1].Cid(), r.IntN(8)
		blockOf := map[cid.Cid]blocks.Block{}
		for _, b := range s.all {
			blockOf[b.Cid()] = b
		}
		want, blocks, size := s.within(root, depth), 0, 0
		for c := range want {
			blocks, size = blocks+1, size+len(blockOf[c].RawData())
		}
		w, err := NewWalk(root, depth)
		if err != nil {
			t.Fatal(err)
		}
		found, coming, looks := map[cid.Cid]bool{}, []cid.Cid(nil), 0
		for {
			c, ok := w.Next()
			if ok {
				looks++
				found[c], coming = true, append(coming, c)
			}
			if len(coming) == 0 {
				break
			}
			for !ok && len(coming) > 0 || r.IntN(4) == 0 && len(coming) > 0 {
				ok = true
				at := r.IntN(len(coming))
				c := coming[at]
				coming = append(coming[:at], coming[at+1:]...)
				if w.NeedsContent(c) {
					if err := w.Visit(blockOf[c]); err != nil {
						t.Fatal(err)
					}
				} else {
					w.Leaf(c, len(blockOf[c].RawData()))
				}
			}
		}
		for c := range want {
			if !found[c] {
				t.Errorf("seed %d: %s is %d levels below the root, and was not found", seed, c, want[c])
			}
		}
		if gotBlocks, gotSize := w.Progress(); len(found) != len(want) || int(gotBlocks) != blocks || int(gotSize) != size {
			t.Errorf("seed %d: %d blocks were found and %d counted with %d bytes; want %d, %d, %d", seed, len(found), gotBlocks, gotSize, len(want), blocks, size)
		}
	}
}

// Even when the longest path comes first, a block is visited at most once per level, not once per path.
func TestWalkOfManyPaths(t *testing.T) {
	const count, depth = 400, 64
	w, err := NewWalk(numbered(cid.DagProtobuf, 0), depth)
	if err != nil {
		t.Fatal(err)
	}
	var all []cid.Cid
	at := map[cid.Cid]int{}
	for i := range count {
		all = append(all, numbered(cid.DagProtobuf, i))
		at[all[i]] = i
	}
	looks := 0
	for c, ok := w.Next(); ok; c, ok = w.Next() {
		if looks++; looks > count*(depth+1) {
			t.Fatal("it does not end")
		}
		if err := w.Visit(linking(c, all[at[c]+1:min(count, at[c]+9)]...)); err != nil {
			t.Fatal(err)
		}
	}
	if blocks, _ := w.Progress(); blocks != count {
		t.Errorf("%d blocks were counted of %d", blocks, count)
	}
	t.Logf("%d looks at %d blocks", looks, count)
}
