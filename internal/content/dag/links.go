package dag

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	_ "github.com/ceramicnetwork/go-dag-jose/dagjose" // registers the codec, as Kubo's plugin does
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	_ "github.com/ipfs/go-ipld-git" // registers git-raw
	dagpb "github.com/ipld/go-codec-dagpb"
	"github.com/ipld/go-ipld-prime/codec"
	_ "github.com/ipld/go-ipld-prime/codec/cbor" // registers the codec
	_ "github.com/ipld/go-ipld-prime/codec/dagcbor"
	_ "github.com/ipld/go-ipld-prime/codec/dagjson"
	_ "github.com/ipld/go-ipld-prime/codec/json"
	"github.com/ipld/go-ipld-prime/datamodel"
	cidlink "github.com/ipld/go-ipld-prime/linking/cid"
	prime "github.com/ipld/go-ipld-prime/multicodec"
	basicnode "github.com/ipld/go-ipld-prime/node/basic"
	"github.com/ipld/go-ipld-prime/traversal"
	"github.com/multiformats/go-multicodec"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// CheckCodec fails with api.CodeInvalid if the links of c's codec cannot be decoded. Kubo's GC uses
// the same codecs, and a DAG that it cannot traverse must never be pinned.
func CheckCodec(c cid.Cid) error {
	switch c.Prefix().Codec {
	case cid.Raw, cid.DagProtobuf:
		return nil
	}
	_, err := decoder(c)
	return err
}

func decoder(c cid.Cid) (codec.Decoder, error) {
	code := c.Prefix().Codec
	decode, err := prime.LookupDecoder(code)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "%s: blocks of codec %s (0x%x) cannot be decoded, so their links cannot be followed; "+
			"use mode direct to pin only this block",
			c, multicodec.Code(code), code)
	}
	return decode, nil
}

// Links returns the links of a block in order. It fails with api.CodeInvalid if the block cannot be
// decoded.
func Links(b blocks.Block) ([]cid.Cid, error) {
	links, _, err := Decode(b.Cid(), b.RawData())
	return links, err
}

// maxNodeMemory limits a node that must be built to find its links. Only the headers of dag-jose can reach it.
const maxNodeMemory = 128 << 20

// Decode is like Links and also returns the cumulative size that the block declares, including its
// own. A block linked twice counts twice.
func Decode(c cid.Cid, data []byte) (links []cid.Cid, size uint64, err error) {
	size = uint64(len(data))
	switch c.Prefix().Codec {
	case cid.Raw:
		return nil, size, nil
	case cid.DagProtobuf:
		links, below, err := protobufLinks(c, data)
		return links, size + below, err
	}
	if scannable(c.Type()) {
		s, err := scan(c.Type(), data)
		if err != nil {
			return nil, 0, api.Errorf(api.CodeInvalid, "decode block %s: %w", c, err)
		}
		return s.links, size, nil
	}
	decode, err := decoder(c)
	if err != nil {
		return nil, 0, err
	}
	if DecodeMemory(c, data) > maxNodeMemory {
		return nil, 0, api.Errorf(api.CodeInvalid, "block %s has too many fields to decode in %d MiB; use mode direct to pin only this block", c, maxNodeMemory>>20)
	}
	builder := basicnode.Prototype.Any.NewBuilder()
	if err := decode(builder, bytes.NewReader(data)); err != nil {
		return nil, 0, api.Errorf(api.CodeInvalid, "decode block %s: %w", c, err)
	}
	found, err := traversal.SelectLinks(builder.Build())
	if err != nil {
		return nil, 0, api.Errorf(api.CodeInvalid, "read links of block %s: %w", c, err)
	}
	links = make([]cid.Cid, 0, len(found))
	for _, l := range found {
		if links, err = appendLink(links, l); err != nil {
			return nil, 0, fmt.Errorf("read links of block %s: %w", c, err)
		}
	}
	return links, size, nil
}

// protobufLinks returns the links of a dag-pb block and the sum of their declared sizes.
func protobufLinks(c cid.Cid, data []byte) (links []cid.Cid, below uint64, err error) {
	builder := dagpb.Type.PBNode.NewBuilder()
	if err := dagpb.DecodeBytes(builder, data); err != nil {
		return nil, 0, api.Errorf(api.CodeInvalid, "decode block %s: %w", c, err)
	}
	node := builder.Build().(dagpb.PBNode)
	links = make([]cid.Cid, 0, node.Links.Length())
	for it := node.Links.Iterator(); !it.Done(); {
		_, l := it.Next()
		if links, err = appendLink(links, l.Hash.Link()); err != nil {
			return nil, 0, fmt.Errorf("read links of block %s: %w", c, err)
		}
		if l.Tsize.Exists() {
			below += uint64(l.Tsize.Must().Int())
		}
	}
	return links, below, nil
}

func appendLink(out []cid.Cid, l datamodel.Link) ([]cid.Cid, error) {
	link, ok := l.(cidlink.Link)
	if !ok {
		return nil, api.Errorf(api.CodeInvalid, "link %s is not a CID", l)
	}
	return append(out, link.Cid), nil
}

// IsLeaf reports, without decoding, whether a block certainly has no links: it is raw, or dag-pb
// with only data. Most blocks of a file are.
func IsLeaf(b blocks.Block) bool {
	data := b.RawData()
	switch b.Cid().Prefix().Codec {
	case cid.Raw:
		return true
	case cid.DagProtobuf:
		return len(data) == 0 || IsDataOnly(data, len(data))
	}
	return false
}

// HeadBytes is how many leading bytes of a block IsDataOnly needs.
const HeadBytes = 1 + binary.MaxVarintLen64

// IsDataOnly reports whether a dag-pb block with the given prefix and size has only a data field,
// and so no links.
func IsDataOnly(head []byte, size int) bool {
	const dataField = 1<<3 | 2
	if len(head) == 0 || head[0] != dataField {
		return false
	}
	data, n := binary.Uvarint(head[1:])
	return n > 0 && data == uint64(size-1-n)
}

// Key returns the storage key of a block, its multihash. The same bytes under two codecs are one block.
func Key(c cid.Cid) string { return string(c.Hash()) }

// EmptyRaw is the SHA2-256 CID of the empty raw block.
var EmptyRaw = cid.NewCidV1(cid.Raw, multihash.Multihash("\x12\x20\xe3\xb0\xc4\x42\x98\xfc\x1c\x14\x9a\xfb\xf4\xc8\x99\x6f\xb9\x24\x27\xae\x41\xe4\x64\x9b\x93\x4c\xa4\x95\x99\x1b\x78\x52\xb8\x55"))

// IsEmpty reports whether c, under any codec and hash, is the CID of zero bytes. Every store is
// considered to have that block, because Bitswap does not send it.
func IsEmpty(c cid.Cid) bool {
	sum, err := c.Prefix().Sum(nil)
	return err == nil && string(sum.Hash()) == string(c.Hash())
}

// Identity returns the block embedded in c, if c is an identity CID. Every store is considered to
// have such a block.
func Identity(c cid.Cid) (blocks.Block, bool) {
	if c.Prefix().MhType != multihash.IDENTITY {
		return nil, false
	}
	hash, err := multihash.Decode(c.Hash())
	if err != nil {
		return nil, false
	}
	b, err := blocks.NewBlockWithCid(slices.Clone(hash.Digest), c)
	return b, err == nil
}
