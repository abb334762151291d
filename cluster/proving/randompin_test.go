package proving

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/state"
)

// No pin is drawn much more often than others, for any mix of CIDs. A fair draw exceeds the bounds
// less than once in a billion runs.
func TestEachPinIsDrawn(t *testing.T) {
	slow.Test(t)
	old, raw := cid.Prefix{Codec: cid.DagProtobuf, MhType: multihash.SHA2_256, MhLength: -1}, v1(cid.Raw, multihash.SHA2_256)
	rare, inline := v1(cid.DagJSON, multihash.SHA2_512), v1(cid.Raw, multihash.IDENTITY)
	for name, pinset := range map[string]map[cid.Prefix]int{
		"none":                 {},
		"a few of one prefix":  {raw: 10},
		"a few of each prefix": {old: 2, raw: 5, rare: 4, inline: 12},
		"many":                 {old: 2 * windowSize},
		"many, and a few":      {old: 1, raw: 2 * windowSize, rare: 2},
	} {
		t.Run(name, func(t *testing.T) {
			var cids []cid.Cid
			for form, pins := range pinset {
				cids = append(cids, cidsOf(t, form, pins, "")...)
			}
			const each = 60
			for c, times := range draws(t, cids, each) {
				if times < each/8 || times > each*3 {
					t.Errorf("%s was drawn %d times, and not about %d", c, times, each)
				}
			}
		})
	}
}

// Clustered CIDs are not mistaken for a large number of pins.
func TestClusteredCidsAreNotFavored(t *testing.T) {
	near := cidsOf(t, v1(cid.Raw, multihash.IDENTITY), windowSize, "\x00\x00\x00\x00\x00\x00")
	honest := cidsOf(t, v1(cid.Raw, multihash.SHA2_256), 10, "")
	drawn := draws(t, append(near, honest...), 100)
	for _, c := range honest {
		if drawn[c] < 10 {
			t.Errorf("%s was drawn %d times", c, drawn[c])
		}
	}
}

func v1(codec, hash uint64) cid.Prefix {
	return cid.Prefix{Version: 1, Codec: codec, MhType: hash, MhLength: -1}
}

// cidsOf returns n CIDs with the given prefix, for contents that start with lead.
func cidsOf(t *testing.T, form cid.Prefix, n int, lead string) (cids []cid.Cid) {
	for i := range n {
		c, err := form.Sum(fmt.Appendf(nil, "%s%03d", lead, i))
		if err != nil {
			t.Fatal(err)
		}
		cids = append(cids, c)
	}
	return cids
}

// holding returns a world in which one peer holds cids.
func holding(t *testing.T, cids []cid.Cid) (*world, peer.ID) {
	w, holder := newWorld(t), test.RandPeerIDFatal(t)
	var commands [][]byte
	for _, c := range cids {
		pin := w.pin
		pin.Cid, pin.Allocations = api.NewCid(c), []peer.ID{holder}
		commands = append(commands, state.PinCommand{Pin: pin, At: time.Now()}.Encode())
	}
	if _, err := w.state.Apply(2, commands); err != nil {
		t.Fatal(err)
	}
	return w, holder
}

// draws makes each draws per pin and counts the results.
func draws(t *testing.T, cids []cid.Cid, each int) map[cid.Cid]int {
	w, holder := holding(t, cids)
	drawn := map[cid.Cid]int{}
	for _, c := range cids {
		drawn[c] = 0
	}
	for range max(1, each*len(cids)) {
		pin, found, err := w.members[0].randomPin(holder)
		if _, held := drawn[pin.Cid.Cid]; err != nil || found != held || found != (len(cids) > 0) {
			t.Fatalf("%s was drawn: %v, %v", pin.Cid, found, err)
		}
		if found {
			drawn[pin.Cid.Cid]++
		}
	}
	return drawn
}

// Crafted prefixes that sort first, however many or full, do not hide the pins after them.
func TestCraftedPrefixesHideNothing(t *testing.T) {
	honest := cidsOf(t, v1(cid.Raw, multihash.SHA2_256), 1, "")
	w, holder := holding(t, slices.Concat(honest, craftedCids(t, maxPrefixes, 1)))
	met := false
	for range 2 {
		pin, _, err := w.members[0].randomPin(holder)
		met = met || err == nil && pin.Cid.Cid == honest[0]
	}
	if !met {
		t.Errorf("the pin after %d prefixes is never drawn", maxPrefixes)
	}
	w, holder = holding(t, craftedCids(t, 1, windowSize))
	first, err := readPins(w.state, api.PinFilter{Peer: holder})
	if err != nil {
		t.Fatal(err)
	}
	for range 200 {
		if _, count, err := prefixOf(first[0].Cid.Cid).sample(w.state, holder, first); err != nil || count > 256 {
			t.Fatalf("there are 256 digests of a byte, and %g pins of them: %v", count, err)
		}
	}
}

// craftedCids returns CIDs with one-byte digests, under prefixes that sort before raw CIDs.
func craftedCids(t *testing.T, forms, each int) (cids []cid.Cid) {
	for n := range forms * each {
		hash, err := multihash.Encode([]byte{byte(n % each)}, uint64(n/each))
		if err != nil {
			t.Fatal(err)
		}
		cids = append(cids, cid.NewCidV1(cid.Raw-1, hash))
	}
	return cids
}
