package dagbuild

import (
	"context"
	"slices"
	"strings"

	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/spaolacci/murmur3"
)

// Kubo's defaults: a directory whose link names and CIDs exceed defaultShardThreshold bytes becomes
// a HAMT with this fanout.
const (
	defaultShardThreshold = 256 << 10
	defaultShardFanout    = 256
)

// Values of AddParams.ShardBy. The default, not listed here, measures a directory by its link names and
// CIDs.
const (
	shardByBlock  = "block"
	shardDisabled = "disabled"
)

// entriesPerRound is about how many entries of a HAMT are in memory at once, at several hundred bytes each.
const entriesPerRound = 1 << 14

// Entry is an entry of a directory.
type Entry struct {
	Name string
	Link
}

// Directory builds a directory from entries with distinct names. It may reorder them.
func (b Builder) Directory(entries []Entry, stat Stat) (Link, error) {
	u := b.params.Unixfs
	if u.DirectoryLinks > 0 && len(entries) > u.DirectoryLinks ||
		u.ShardBy != shardByBlock && u.ShardBy != shardDisabled && linkBytes(entries) > u.ShardAbove {
		return b.putShards(entries, stat, entriesPerRound)
	}
	node := unixfs.EmptyDirNode()
	if stat.Mode != 0 || !stat.Mtime.IsZero() {
		node = unixfs.EmptyDirNodeWithStat(stat.Mode, stat.Mtime)
	}
	if err := node.SetCidBuilder(b.builder); err != nil {
		return Link{}, err
	}
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	for _, entry := range entries {
		if err := node.AddRawLink(entry.Name, entry.ipld()); err != nil {
			return Link{}, err
		}
	}
	if u.ShardBy == shardByBlock && len(node.RawData()) > u.ShardAbove {
		return b.putShards(entries, stat, entriesPerRound)
	}
	return b.putNode(node)
}

// linkBytes returns the bytes of link names and CIDs, the default measure for HAMT sharding.
func linkBytes(entries []Entry) (size int) {
	for _, entry := range entries {
		size += len(entry.Name) + entry.Cid.ByteLen()
	}
	return size
}

// putShards builds a HAMT in rounds. Each fills other slots of the root, so it needs no shard of an earlier one.
func (b Builder) putShards(entries []Entry, stat Stat, perRound int) (Link, error) {
	fanout := b.params.Unixfs.HAMTFanout
	rounds := make([][]*Entry, min(fanout, 1+len(entries)/perRound))
	for i := range entries {
		slot := int(murmur3.Sum64([]byte(entries[i].Name))>>48) * fanout >> 16 // the leading bits of the hash
		rounds[slot%len(rounds)] = append(rounds[slot%len(rounds)], &entries[i])
	}
	var root ipld.Node
	for _, round := range rounds {
		var err error
		if root, err = b.extendShards(root, round, stat); err != nil {
			return Link{}, err
		}
	}
	return b.putNode(root)
}

// extendShards adds entries to empty slots of root, which may be nil. It puts all new shards but the new root.
func (b Builder) extendShards(root ipld.Node, entries []*Entry, stat Stat) (ipld.Node, error) {
	putPrevious := func() error { return nil }
	allButLast := writeOnly{func(c cid.Cid, data []byte) error {
		err := putPrevious()
		putPrevious = func() error { return b.Put(c, data) }
		return err
	}}
	shard, err := hamt.NewShard(allButLast, b.params.Unixfs.HAMTFanout)
	if root != nil {
		shard, err = hamt.NewHamtFromDag(allButLast, root)
	}
	if err != nil {
		return nil, err
	}
	shard.SetCidBuilder(b.builder)
	shard.SetStat(stat.Mode, stat.Mtime)
	for _, entry := range entries {
		if err := shard.SetLink(context.Background(), entry.Name, entry.ipld()); err != nil {
			return nil, err
		}
	}
	return shard.Node()
}

func (l Link) ipld() *ipld.Link { return &ipld.Link{Cid: l.Cid, Size: l.Size} }
