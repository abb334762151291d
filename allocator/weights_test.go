package allocator

import (
	"math"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

// A new peer gets more than its share but at most twice that. Among the fuller peers, the emptier
// ones still get more.
func TestWeights(t *testing.T) {
	const gib = 1 << 30
	for name, test := range map[string]struct{ fill, want []float64 }{
		"all are alike":           {fill: []float64{0.6, 0.6, 0.6, 0.6}, want: []float64{1, 1, 1, 1}},
		"one is a little behind":  {fill: []float64{0.6, 0.6, 0.6, 0.59}, want: []float64{0.87, 0.87, 0.87, 1.37}},
		"one is new":              {fill: []float64{0.61, 0.6, 0.6, 0.59, 0}, want: []float64{0.05, 0.31, 0.31, 0.81, 2}},
		"half are new":            {fill: []float64{0.6, 0.6, 0, 0}, want: []float64{0.05, 0.05, 1.38, 1.38}},
		"one is far ahead":        {fill: []float64{0.9, 0.6, 0.6, 0.6}, want: []float64{0.05, 1.08, 1.08, 1.08}},
		"nobody has anything yet": {fill: []float64{0, 0}, want: []float64{1, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			all := []Candidate{{ID: "full", Used: gib, Usable: true, Live: true}}
			for i, fill := range test.fill {
				used := uint64(fill * gib)
				all = append(all, Candidate{ID: peer.ID(rune('a' + i)), Used: used, Free: gib - used, Usable: true, Live: true})
			}
			got := computeWeights(all)
			if got[0] != 0 {
				t.Errorf("a full peer has weight %v", got[0])
			}
			for i, want := range test.want {
				if share := got[1+i] / float64(all[1+i].Free); math.Abs(share-want) > 0.01 {
					t.Errorf("%c, %.2f full, gets %.3f times its share, want %.2f", 'a'+i, test.fill[i], share, want)
				}
			}
		})
	}
}
