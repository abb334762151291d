package dag

import (
	"context"
	"fmt"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	dagpb "github.com/ipld/go-codec-dagpb"
	"google.golang.org/protobuf/encoding/protowire"
)

// Growth describes what a reader accumulates besides its blocks.
type Growth struct {
	// Visited means that it remembers the CID of every block.
	Visited bool
	// NoReadAhead means that it gets one block at a time.
	NoReadAhead bool
	// Entries is its memory for a directory with all its shards, as a multiple of the names and CIDs.
	Entries int64
	// EntryPrefix is the length of a text that it copies for each entry.
	EntryPrefix int
	// AllDirectories means that it keeps the entries of a directory after it has left it.
	AllDirectories bool
}

// Values of Growth.Entries.
const (
	StreamedEntries = 1 // boxo reads many shards ahead
	KeptEntries     = 5
	EncodedEntries  = 8 // also encoded as one JSON value
)

const (
	visitedMemory = 200 // a CID in the set and the index of a CAR writer
	entryOverhead = 32
)

// SetGrowth tells the meter in ctx, if any, what its reader accumulates from now on.
func SetGrowth(ctx context.Context, growth Growth) {
	if m, _ := ctx.Value(readMeterKey{}).(*readMeter); m != nil {
		m.lock <- struct{}{}
		defer func() { <-m.lock }()
		m.growth = growth
	}
}

// entriesOf returns the memory for the entries in b, if it is a directory or a shard, and the shards below it.
func (g Growth) entriesOf(b blocks.Block) (memory int64, shards []cid.Cid) {
	if g.Entries == 0 || b.Cid().Type() != cid.DagProtobuf {
		return 0, nil
	}
	builder := dagpb.Type.PBNode.NewBuilder()
	if dagpb.DecodeBytes(builder, b.RawData()) != nil {
		return 0, nil // the reader reports a malformed block
	}
	node, prefix := builder.Build().(dagpb.PBNode), -1
	if node.Data.Exists() {
		const typeField, fanoutField, rawType, fileType, shardType = 1, 6, 0, 2, 5 // of UnixFS
		switch data := node.Data.Must().Bytes(); varintField(data, typeField) {
		case rawType, fileType:
			return 0, nil
		case shardType: // the name of a link to a shard is only its index
			prefix = len(fmt.Sprintf("%X", varintField(data, fanoutField)-1))
		}
	}
	for it := node.Links.Iterator(); !it.Done(); {
		_, link := it.Next()
		name := 0
		if link.Name.Exists() {
			name = len(link.Name.Must().String())
		}
		memory += g.Entries*int64(entryOverhead+name+len(link.Hash.Link().Binary())) + int64(g.EntryPrefix)
		if name == prefix {
			shards, _ = appendLink(shards, link.Hash.Link()) // a dag-pb link is always a CID
		}
	}
	return memory, shards
}

// varintField returns a field of a protobuf message, or 0.
func varintField(data []byte, number protowire.Number) (value uint64) {
	for {
		field, kind, size := protowire.ConsumeField(data)
		if size < 0 {
			return value
		}
		if _, _, tag := protowire.ConsumeTag(data); field == number && kind == protowire.VarintType {
			value, _ = protowire.ConsumeVarint(data[tag:])
		}
		data = data[size:]
	}
}

// directory is the memory for the entries of one directory so far.
type directory struct {
	depth  int32
	memory int64
}

// countEntries adds the entries in b to their directory. Each level pays for its largest directory.
func (m *readMeter) countEntries(b blocks.Block, at position) {
	memory, shards := m.growth.entriesOf(b)
	if memory == 0 || m.growth.AllDirectories {
		m.total += memory
		return
	}
	dir := at.shardOf
	if dir == nil {
		dir = &directory{depth: at.depth}
	}
	for _, shard := range shards {
		m.pending[m.keyOf(shard)] = position{depth: at.depth + 1, parent: m.parents, shardOf: dir}
	}
	dir.memory += memory
	if l := &m.levels[dir.depth]; dir.memory > l.entries {
		m.total, l.entries = m.total+dir.memory-l.entries, dir.memory
	}
}
