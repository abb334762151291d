package dag

import (
	"math"
	"strconv"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	ipld "github.com/ipfs/go-ipld-format"
)

func TestDeclaredSize(t *testing.T) {
	for _, test := range []struct {
		child string
		links []uint64
		below uint64 // 0 if the size is unknown
	}{
		{"text", []uint64{100, 23}, 123},
		{"text", []uint64{100, 0}, 0},
		{"", []uint64{100, 0}, 100},
		{"text", []uint64{math.MaxInt64, math.MaxInt64, 100}, 0},
	} {
		root := merkledag.NodeWithData(nil)
		for i, size := range test.links {
			if err := root.AddRawLink(strconv.Itoa(i), &ipld.Link{Cid: merkledag.NewRawNode([]byte(test.child)).Cid(), Size: size}); err != nil {
				t.Fatal(err)
			}
		}
		want := test.below
		if want > 0 {
			want += uint64(len(root.RawData()))
		}
		if got := DeclaredSize(root.Cid(), root.RawData()); got != want {
			t.Errorf("links of %v declare %d bytes, want %d", test.links, got, want)
		}
	}
}
