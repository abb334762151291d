package deciding

import (
	"encoding/binary"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

func numbered(t *testing.T, i int) api.Cid {
	digest, err := multihash.Encode(binary.BigEndian.AppendUint64(nil, uint64(i)), multihash.IDENTITY)
	if err != nil {
		t.Fatal(err)
	}
	return api.NewCid(cid.NewCidV1(cid.Raw, digest))
}

// Repair scans under-replicated pins repeatedly in the same order. The cache keeps sizes between
// scans, and still has many hits when there are more pins than it holds.
func TestSizesOfManyPins(t *testing.T) {
	for _, test := range []struct{ pins, known int }{{100_000, 100_000}, {maxCachedSizes * 5 / 4, maxCachedSizes / 2}} {
		s := newSizeCache()
		for look := range 3 {
			known := 0
			for i := range test.pins {
				if id := numbered(t, i); s.get(id).bytes == uint64(i+1) {
					known++
				} else {
					s.update(id, pinSize{bytes: uint64(i + 1)})
				}
			}
			if look > 0 && known < test.known {
				t.Errorf("scan %d of %d pins: %d sizes cached, want %d", look, test.pins, known, test.known)
			}
		}
	}
}

// A complete copy gives the exact size; an incomplete one gives a lower bound.
func TestSizeImproves(t *testing.T) {
	s, id := newSizeCache(), numbered(t, 1)
	for i, step := range []struct{ told, known pinSize }{
		{pinSize{}, pinSize{}},
		{pinSize{0, true}, pinSize{}},
		{pinSize{5, true}, pinSize{5, true}},
		{pinSize{4, true}, pinSize{5, true}},
		{pinSize{7, false}, pinSize{7, false}},
		{pinSize{7, true}, pinSize{7, false}},
		{pinSize{6, true}, pinSize{7, false}},
		{pinSize{8, true}, pinSize{8, true}}, // previously a direct pin of one block
	} {
		if s.update(id, step.told); s.get(id) != step.known {
			t.Errorf("step %d: %+v is known, want %+v", i, s.get(id), step.known)
		}
	}
}
