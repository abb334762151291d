package dagbuild

import (
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestShardsAreThoseOfBoxo(t *testing.T) {
	for _, fanout := range []int{8, 16, 256, 1024} {
		params := api.NewAddParams()
		params.Unixfs.HAMTFanout, params.CidVersion = fanout, 1
		format, err := NewFormat(params)
		if err != nil {
			t.Fatal(err)
		}
		for _, count := range []int{0, 1, 2, 3000} {
			got, want := map[cid.Cid]bool{}, map[cid.Cid]bool{}
			shard, err := hamt.NewShard(writeOnly{func(c cid.Cid, _ []byte) error { want[c] = true; return nil }}, fanout)
			if err != nil {
				t.Fatal(err)
			}
			stat := Stat{Mode: 0o750, Mtime: time.Unix(1e9, 5)}
			shard.SetCidBuilder(format.builder)
			shard.SetStat(stat.Mode, stat.Mtime)
			var entries []Entry
			for i := range count {
				entries = append(entries, Entry{strconv.Itoa(i), Link{cid.MustParse("bafkqaaa"), uint64(i)}})
				if err := shard.SetLink(t.Context(), entries[i].Name, entries[i].ipld()); err != nil {
					t.Fatal(err)
				}
			}
			node, err := shard.Node()
			if err != nil {
				t.Fatal(err)
			}
			root, err := Builder{&format, func(c cid.Cid, _ []byte) error { got[c] = true; return nil }}.putShards(entries, stat)
			if wantRoot, _ := linkTo(node); err != nil || root != wantRoot || !maps.Equal(got, want) {
				t.Errorf("fanout %d, %d entries: %v with %d blocks, want %v with %d: %v", fanout, count, root, len(got), wantRoot, len(want), err)
			}
		}
	}
}

func TestOversizedShardIsNotBuilt(t *testing.T) {
	format, err := NewFormat(api.NewAddParams())
	if err != nil {
		t.Fatal(err)
	}
	var entries []Entry
	for i := range 10 {
		entries = append(entries, Entry{strings.Repeat(strconv.Itoa(i), 500<<10), Link{Cid: cid.MustParse("bafkqaaa")}})
	}
	b := Builder{&format, func(cid.Cid, []byte) error { return nil }}
	if _, err := b.Directory(entries[:4], Stat{}); err != nil {
		t.Errorf("names that fit in a block: %v", err)
	}
	if _, err := b.Directory(entries, Stat{}); api.CodeOf(err) != api.CodeTooLarge {
		t.Errorf("names that do not: %v", err)
	}
}
