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

// Repair looks at all pins with too few copies, in one order, again and again. What it
// asked about in one look it knows in the next, and of more than it can remember it still
// knows many.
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
				t.Errorf("look %d at %d pins: the size of %d is known, want %d", look, test.pins, known, test.known)
			}
		}
	}
}

// Who has all of a pin knows its size; others only that it has more than they had.
func TestWhatIsKnownOfASize(t *testing.T) {
	s, id := newSizeCache(), numbered(t, 1)
	for i, step := range []struct{ told, known pinSize }{
		{pinSize{}, pinSize{}},
		{pinSize{0, true}, pinSize{}},
		{pinSize{5, true}, pinSize{5, true}},
		{pinSize{4, true}, pinSize{5, true}},
		{pinSize{7, false}, pinSize{7, false}},
		{pinSize{7, true}, pinSize{7, false}},
		{pinSize{6, true}, pinSize{7, false}},
		{pinSize{8, true}, pinSize{8, true}}, // it was pinned directly before, and had one block
	} {
		if s.update(id, step.told); s.get(id) != step.known {
			t.Errorf("step %d: %+v is known, want %+v", i, s.get(id), step.known)
		}
	}
}
