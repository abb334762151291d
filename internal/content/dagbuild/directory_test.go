package dagbuild

import (
	"maps"
	"strconv"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestRoundsDoNotChangeTheShards(t *testing.T) {
	for _, fanout := range []int{8, 256, 1024} {
		params := api.NewAddParams()
		params.Unixfs.HAMTFanout, params.CidVersion = fanout, 1
		format, err := NewFormat(params)
		if err != nil {
			t.Fatal(err)
		}
		build := func(perRound int) (Link, map[cid.Cid]bool) {
			blocks := map[cid.Cid]bool{}
			b := Builder{&format, func(c cid.Cid, _ []byte) error { blocks[c] = true; return nil }}
			file, err := b.File(strings.NewReader("x"), Stat{})
			if err != nil {
				t.Fatal(err)
			}
			var entries []Entry
			for i := range 700 {
				entries = append(entries, Entry{strconv.Itoa(i), file})
			}
			root, err := b.putShards(entries, Stat{Mode: 0o750}, perRound)
			if err != nil {
				t.Fatal(err)
			}
			return root, blocks
		}
		want, wantBlocks := build(1000)
		for _, perRound := range []int{5, 300} {
			if got, blocks := build(perRound); got != want || !maps.Equal(blocks, wantBlocks) {
				t.Errorf("fanout %d, %d a round: %v with %d blocks, want %v with %d", fanout, perRound, got, len(blocks), want, len(wantBlocks))
			}
		}
	}
}
