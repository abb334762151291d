package dag

import (
	"context"
	"fmt"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// Growth describes what a reader accumulates besides its blocks.
type Growth struct {
	// Visited means that it remembers the CID of every block.
	Visited bool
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
	node, err := merkledag.DecodeProtobuf(b.RawData())
	if err != nil {
		return 0, nil // the reader reports a malformed block
	}
	info, err := unixfs.FSNodeFromBytes(node.Data())
	if err == nil && !info.IsDir() {
		return 0, nil
	}
	prefix := -1 // the name of a link to a shard is only its index
	if err == nil && info.Type() == unixfs.THAMTShard {
		prefix = len(fmt.Sprintf("%X", info.Fanout()-1))
	}
	for _, link := range node.Links() {
		memory += g.Entries*int64(entryOverhead+len(link.Name)+link.Cid.ByteLen()) + int64(g.EntryPrefix)
		if len(link.Name) == prefix {
			shards = append(shards, link.Cid)
		}
	}
	return memory, shards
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
		m.pending[m.keyOf(shard)] = position{at.depth + 1, m.parents, dir}
	}
	dir.memory += memory
	if l := &m.levels[dir.depth]; dir.memory > l.entries {
		m.total, l.entries = m.total+dir.memory-l.entries, dir.memory
	}
}
