package dagbuild

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ipfs/boxo/ipld/unixfs"
	ipld "github.com/ipfs/go-ipld-format"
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

// Entry is an entry of a directory.
type Entry struct {
	Name string
	Link
}

// Directory builds a directory from entries with distinct names. It may reorder them.
func (b Builder) Directory(entries []Entry, stat Stat) (Link, error) {
	u := b.params.Unixfs
	if b.NeedsHAMT(len(entries), linkBytes(entries)) {
		return b.putShards(entries, stat)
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
		return b.putShards(entries, stat)
	}
	return b.putNode(node)
}

// NeedsHAMT reports whether a directory is certain to be sharded, given its number of entries and the bytes of their
// names and CIDs. Its block would be larger than those.
func (p *Format) NeedsHAMT(entries, linkBytes int) bool {
	u := p.params.Unixfs
	return u.DirectoryLinks > 0 && entries > u.DirectoryLinks || u.ShardBy != shardDisabled && linkBytes > u.ShardAbove
}

// linkBytes returns the bytes of link names and CIDs, the default measure for HAMT sharding.
func linkBytes(entries []Entry) (size int) {
	for _, entry := range entries {
		size += len(entry.Name) + entry.Cid.ByteLen()
	}
	return size
}

// putShards builds a HAMT from entries in any order.
func (b Builder) putShards(entries []Entry, stat Stat) (Link, error) {
	type hashed struct {
		hash  uint64
		entry *Entry
	}
	sorted := make([]hashed, len(entries))
	for i := range entries {
		sorted[i] = hashed{NameHash(entries[i].Name), &entries[i]}
	}
	slices.SortFunc(sorted, func(a, b hashed) int { return cmp.Compare(a.hash, b.hash) })
	return b.HAMT(func(yield func(Entry, error) bool) {
		for _, next := range sorted {
			if !yield(*next.entry, nil) {
				return
			}
		}
	}, stat)
}

func (l Link) ipld() *ipld.Link { return &ipld.Link{Cid: l.Cid, Size: l.Size} }
