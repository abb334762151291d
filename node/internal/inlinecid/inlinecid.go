package inlinecid

import (
	"fmt"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"
)

// maxInlineSize is the IPFS limit on the data in an identity CID, in bytes.
const maxInlineSize = 128

// Root returns an identity CID that contains a dag-pb node with a single link, to the given CID.
func Root(to cid.Cid) (cid.Cid, error) {
	return root(merkledag.NodeWithData(nil), &ipld.Link{Cid: to})
}

// Directory returns an identity CID that contains a UnixFS directory with one entry, of the given
// cumulative size.
func Directory(name string, to cid.Cid, size uint64) (cid.Cid, error) {
	return root(merkledag.NodeWithData(unixfs.FolderPBData()), &ipld.Link{Name: name, Cid: to, Size: size})
}

func root(node *merkledag.ProtoNode, link *ipld.Link) (cid.Cid, error) {
	if err := node.SetCidBuilder(cid.V1Builder{Codec: cid.DagProtobuf, MhType: multihash.IDENTITY, MhLength: -1}); err != nil {
		return cid.Undef, fmt.Errorf("build inline root for %s: %w", link.Cid, err)
	}
	if err := node.AddRawLink(link.Name, link); err != nil {
		return cid.Undef, fmt.Errorf("build inline root for %s: %w", link.Cid, err)
	}
	if size := len(node.RawData()); size > maxInlineSize {
		return cid.Undef, fmt.Errorf("inline root for %s has %d bytes; the limit is %d", link.Cid, size, maxInlineSize)
	}
	return node.Cid(), nil
}

// Block returns the data in an identity CID.
func Block(c cid.Cid) []byte {
	decoded, err := multihash.Decode(c.Hash())
	if err != nil {
		return nil
	}
	return decoded.Digest
}
