package dagbuild

import (
	"strconv"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
)

// DirectoryLinks returns the links of a dag-pb block of a directory, and how many of them are entries. The others
// lead to inner shards. A block of anything else has neither.
func DirectoryLinks(data []byte) (links []cid.Cid, entries int, _ error) {
	node, err := merkledag.DecodeProtobuf(data)
	if err != nil {
		return nil, 0, err
	}
	info, err := unixfs.FSNodeFromBytes(node.Data())
	if err != nil || !info.IsDir() {
		return nil, 0, err
	}
	prefix := 0 // of the names in a shard
	if info.Type() == unixfs.THAMTShard {
		prefix = len(strconv.FormatUint(info.Fanout()-1, 16))
	}
	for _, link := range node.Links() {
		if links = append(links, link.Cid); len(link.Name) > prefix {
			entries++
		}
	}
	return links, entries, nil
}
