package dag

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	format "github.com/ipfs/go-ipld-format"
	"github.com/ipld/go-ipld-prime/codec/dagcbor"
	"github.com/ipld/go-ipld-prime/datamodel"
	prime "github.com/ipld/go-ipld-prime/multicodec"
	basicnode "github.com/ipld/go-ipld-prime/node/basic"
	"github.com/ipld/go-ipld-prime/traversal"
	"github.com/multiformats/go-multicodec"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// buildNode decodes data as Kubo does.
func buildNode(codec uint64, data []byte) (datamodel.Node, error) {
	decode, _ := prime.LookupDecoder(codec)
	builder := basicnode.Prototype.Any.NewBuilder()
	if err := decode(builder, bytes.NewReader(data)); err != nil {
		return nil, err
	}
	return builder.Build(), nil
}

func jsonList(item string, n int) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }

func jsonLink(c cid.Cid) string { return fmt.Sprintf(`{"/":%q}`, c) }

func jsonMap(entries int) string {
	fields := make([]string, entries)
	for i := range fields {
		fields[i] = fmt.Sprintf(`"%d":1`, i)
	}
	return "{" + strings.Join(fields, ",") + "}"
}

func TestMeasureCoversTheHeap(t *testing.T) {
	if raced {
		t.Skip("the race detector pads small allocations")
	}
	live := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // the second run empties the sync.Pools
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for _, item := range []string{"1", `"text"`, "[]", "[[1]]", "{}", `{"":{"":{}}}`, jsonMap(3), jsonMap(9), jsonMap(17), jsonMap(30_000), jsonLink(EmptyRaw)} {
		data := []byte(jsonList(item, 1+200_000/len(item)))
		before := live()
		node, err := buildNode(cid.DagJSON, data)
		used := live() - before + int64(len(data))
		if got := measure(cid.DagJSON, data).Memory; err != nil || got < used || got > 3*used {
			t.Errorf("a list of %.30s takes %d bytes, and the estimate is %d: %v", item, used, got, err)
		}
		runtime.KeepAlive(node)
	}
}

// A scan accepts exactly the blocks that Kubo can traverse, and finds the same links.
func FuzzScan(f *testing.F) {
	for _, text := range []string{"", `{"a":1,"a":2}`, "\xa2\x61a\x01\x61a\x02", "\x1b\xff\xff\xff\xff\xff\xff\xff\xff", "[1] 2", jsonLink(EmptyRaw),
		`{"b":[1.5,null,true,` + jsonLink(EmptyRaw) + `],"a":{"a":{"/":"bafkqaaa"}},"c":{"/":{"bytes":"AA"}}}`} {
		f.Add([]byte(text))
		var encoded bytes.Buffer
		if node, err := buildNode(cid.DagJSON, []byte(text)); err == nil && dagcbor.Encode(node, &encoded) == nil {
			f.Add(encoded.Bytes())
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, codec := range []multicodec.Code{multicodec.DagJson, multicodec.Json, multicodec.DagCbor, multicodec.Cbor} {
			s, err := scan(uint64(codec), data)
			node, wantErr := buildNode(uint64(codec), data)
			if (err == nil) != (wantErr == nil) {
				t.Fatalf("%s: %v, want %v", codec, err, wantErr)
			}
			if err != nil {
				continue
			}
			if want, _ := traversal.SelectLinks(node); fmt.Sprint(s.links) != fmt.Sprint(want) {
				t.Errorf("%s: links %v, want %v", codec, s.links, want)
			}
		}
	})
}

// A traversal pays for the nodes that it keeps, not for all that it reads.
func TestReadMeter(t *testing.T) {
	node := func(text string) blocks.Block {
		c, _ := cid.V1Builder{Codec: cid.DagJSON, MhType: multihash.SHA2_256}.Sum([]byte(text))
		b, _ := blocks.NewBlockWithCid([]byte(text), c)
		return b
	}
	records := jsonList(jsonMap(1), 200)
	chain, leaves, links := []blocks.Block{node("0")}, []blocks.Block{}, []string{}
	for i := range 30 {
		chain = append([]blocks.Block{node("[" + records + "," + jsonLink(chain[0].Cid()) + "]")}, chain...)
		leaves = append(leaves, node(fmt.Sprintf("[%s,%d]", records, i)))
		links = append(links, jsonLink(leaves[i].Cid()))
	}
	wide := append([]blocks.Block{node("[" + strings.Join(links, ",") + "]")}, leaves...)
	for i, c := range []struct {
		read      []blocks.Block
		retention Retention
		want      api.Code
	}{{wide, KeepsPath, ""}, {wide, KeepsSiblings, api.CodeTooLarge}, {chain, KeepsPath, api.CodeTooLarge}, {chain, KeepsNothing, ""}} {
		memory := share.NewMemory(1 << 20)
		ctx, request := share.Begin(t.Context(), memory, share.NewSlots("slots", 1))
		ctx, release := MeterReads(ctx, c.retention)
		var err error
		for next := 0; next < len(c.read) && err == nil; next++ {
			err = CountRead(ctx, c.read[next])
		}
		if release(); api.CodeOf(err) != c.want || memory.Used() != 0 {
			t.Errorf("case %d: %v, want code %q; %d bytes are still held", i, err, c.want, memory.Used())
		}
		request.End()
	}
}

// A reader pays for the CIDs that it remembers, and for all shards of the directory that it lists.
func TestGrowth(t *testing.T) {
	data, _ := unixfs.HAMTShardData(nil, 256, multihash.MURMUR3X64_64)
	sharded, tree := merkledag.NodeWithData(data), unixfs.EmptyDirNode()
	var shards, leaves []blocks.Block
	for i := range 100 {
		shard := merkledag.NodeWithData(data)
		for j := range 60 {
			_ = shard.AddRawLink(fmt.Sprintf("%02Xfile%d", j, i), &format.Link{Cid: EmptyRaw})
			leaves = append(leaves, merkledag.NewRawNode([]byte{byte(i), byte(j)}))
		}
		_, _ = sharded.AddNodeLink(fmt.Sprintf("%02X", i), shard), tree.AddNodeLink(fmt.Sprint(i), shard)
		shards = append(shards, shard)
	}
	one, many := append([]blocks.Block{sharded}, shards...), append([]blocks.Block{tree}, shards...)
	for i, c := range []struct {
		read   []blocks.Block
		growth Growth
		fits   bool
	}{
		{leaves, Growth{}, true},
		{leaves, Growth{Visited: true}, false},
		{one, Growth{Entries: StreamedEntries}, true},
		{one, Growth{Entries: KeptEntries}, false},
		{many, Growth{Entries: KeptEntries}, true},
		{many, Growth{Entries: KeptEntries, AllDirectories: true}, false},
		{many, Growth{Entries: KeptEntries, EntryPrefix: 20_000}, false},
	} {
		ctx, request := share.Begin(t.Context(), share.NewMemory(1<<20), share.NewSlots("slots", 1))
		ctx, _ = MeterReads(ctx, KeepsPath)
		SetGrowth(ctx, c.growth)
		var err error
		for next := 0; next < len(c.read) && err == nil; next++ {
			err = CountRead(ctx, c.read[next])
		}
		if request.End(); (err == nil) != c.fits {
			t.Errorf("case %d: %v", i, err)
		}
	}
}
