package dagbuild

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	mdtest "github.com/ipfs/boxo/ipld/merkledag/test"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The adder's TestAnyOptions compares files, links and small directories with Kubo. These tests add sharding by size.

var child = merkledag.NewRawNode([]byte("x"))

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sameAsBoxo builds a directory here and with boxo, and returns its root.
func sameAsBoxo(t *testing.T, params api.AddParams, names []string, stat Stat) ipld.Node {
	t.Helper()
	format, err := NewFormat(params)
	check(t, err)
	u := params.Unixfs
	modes := map[string]uio.SizeEstimationMode{"": uio.SizeEstimationLinks, shardByBlock: uio.SizeEstimationBlock, shardDisabled: uio.SizeEstimationDisabled}
	theirs, err := uio.NewDirectory(mdtest.Mock(), uio.WithCidBuilder(format.builder), uio.WithStat(stat.Mode, stat.Mtime),
		uio.WithMaxHAMTFanout(cmp.Or(u.HAMTFanout, uio.DefaultShardWidth)), uio.WithSizeEstimationMode(modes[u.ShardBy]))
	check(t, err)
	theirs.SetHAMTShardingSize(u.ShardAbove)
	link, err := linkTo(child)
	check(t, err)
	var entries []Entry
	for _, name := range names {
		entries = append(entries, Entry{name, link})
		check(t, theirs.AddChild(t.Context(), name, child))
	}
	root, err := theirs.GetNode()
	check(t, err)
	want, err := linkTo(root)
	check(t, err)
	got, err := Builder{&format, func(cid.Cid, []byte) error { return nil }}.Directory(entries, stat)
	if check(t, err); got != want {
		t.Errorf("%d entries with %+v and %+v: %v, but boxo gives %v", len(names), u, stat, got, want)
	}
	return root
}

func TestRandomDirectoriesAroundTheThreshold(t *testing.T) {
	odd := []string{"a", "A", " ", "\n", "é", "e\u0301", "\xff", "%2F", `\`, "00", "日本", strings.Repeat("n", 240)}
	for seed := range uint64(100) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			params := api.AddParams{CidVersion: random.IntN(2), HashFun: []string{"sha2-256", "blake2b-256"}[random.IntN(2)],
				Unixfs: api.UnixfsParams{HAMTFanout: 8 << random.IntN(8), Inline: random.IntN(3) == 0, InlineLimit: random.IntN(maxIdentity + 1)}}
			stat := Stat{Mode: os.FileMode(random.IntN(2) * random.IntN(0o1000))}
			if random.IntN(2) == 0 {
				stat.Mtime = time.Unix(random.Int64N(2e9), random.Int64N(2)*7)
			}
			names, links := make([]string, 1+random.IntN(60)), 0
			for i := range names {
				names[i] = fmt.Sprint(odd[random.IntN(len(odd))], i)
				links += len(names[i]) + child.Cid().ByteLen()
			}
			block := len(sameAsBoxo(t, params, names, stat).RawData())
			for by, size := range map[string]int{"": links, shardByBlock: block, shardDisabled: links} {
				for _, threshold := range []int{size - 1, size} {
					params.Unixfs.ShardBy, params.Unixfs.ShardAbove = by, threshold
					sameAsBoxo(t, params, names, stat)
				}
			}
		})
	}
}

// 1024 links of 256 bytes reach the default threshold exactly.
func TestDefaultSharding(t *testing.T) {
	for _, count := range []int{0, 1024, 1025, 16_385} {
		names := make([]string, count)
		for i := range names {
			names[i] = fmt.Sprintf("%0*d", 256-child.Cid().ByteLen(), i)
		}
		sameAsBoxo(t, api.AddParams{}, names, Stat{})
	}
}
