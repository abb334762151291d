package trail

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/bits"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
	"github.com/spaolacci/murmur3"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// queryCodec marks the CID that holds a query. It is in the range for private use.
	queryCodec = 0x300001
	// maxNames keeps a query within the 128 bytes that an external Kubo accepts in an inline CID.
	maxNames = 15
	hashBits = 64
)

// Fields of dag-pb and UnixFS.
const (
	nodeData, nodeLinks          = 1, 2
	linkHash, linkName, linkSize = 1, 2, 3
	unixfsFanout                 = 6
)

// position is a place on a path.
type position struct {
	block cid.Cid
	// names is the rest of the path, hashed as for a sharded directory. A collision only fetches the wrong blocks.
	names []uint64
	used  int    // bits of names[0] that the shards above block have consumed
	size  uint64 // of block if that is raw, as its link states it
}

// query encodes p without its block: a byte for used, and eight for each name.
func (p position) query() api.Cid {
	data := []byte{byte(p.used)}
	for _, name := range p.names[:min(len(p.names), maxNames)] {
		data = binary.BigEndian.AppendUint64(data, name)
	}
	hash, _ := multihash.Encode(data, multihash.IDENTITY) // it never fails
	return api.NewCid(cid.NewCidV1(queryCodec, hash))
}

// parseQuery returns the position in a request that consists of a block and a query.
func parseQuery(wanted []api.Cid) (p position, ok bool) {
	if len(wanted) != 2 || wanted[1].Type() != queryCodec {
		return p, false
	}
	hash, err := multihash.Decode(wanted[1].Hash())
	if err != nil || hash.Code != multihash.IDENTITY || hash.Length%8 != 1 || hash.Length/8 > maxNames || hash.Digest[0] > hashBits {
		return p, false
	}
	p = position{block: wanted[0].Cid, used: int(hash.Digest[0])}
	for rest := hash.Digest[1:]; len(rest) > 0; rest = rest[8:] {
		p.names = append(p.names, binary.BigEndian.Uint64(rest))
	}
	return p, true
}

// next returns the position below p, whose block has the given bytes, or the zero value where the path ends. It does
// not decode the node, which would cost more than sending it.
func (p position) next(data []byte) position {
	if len(p.names) == 0 || p.block.Type() != cid.DagProtobuf {
		return position{}
	}
	var prefix []byte // in a shard, the name of a link begins with its index
	used := p.used
	if fanout := varintOf(bytesOf(data, nodeData), unixfsFanout); fanout > 1 {
		width := bits.Len64(fanout - 1)
		if used += width; used > hashBits {
			return position{}
		}
		prefix = fmt.Appendf(nil, "%0*X", (width+3)/4, p.names[0]<<p.used>>(hashBits-width))
	}
	for encoded := range fields(data, nodeLinks, protowire.BytesType) {
		link, _ := protowire.ConsumeBytes(encoded)
		switch name, matches := bytes.CutPrefix(bytesOf(link, linkName), prefix); {
		case !matches:
		case len(name) == 0 && prefix != nil:
			return positionOf(link, p.names, used)
		case murmur3.Sum64(name) == p.names[0]:
			return positionOf(link, p.names[1:], 0)
		}
	}
	return position{}
}

func positionOf(link []byte, names []uint64, used int) position {
	block, err := cid.Cast(bytesOf(link, linkHash))
	if err != nil {
		return position{}
	}
	p := position{block: block, names: names, used: used}
	if block.Type() == cid.Raw {
		p.size = varintOf(link, linkSize)
	}
	return p
}
