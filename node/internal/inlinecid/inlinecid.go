package inlinecid

import (
	"fmt"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"
)

// longest is how many bytes IPFS lets a CID hold itself.
const longest = 128

// Root is a root whose one link leads to a block.
func Root(to cid.Cid) (cid.Cid, error) {
	return root(merkledag.NodeWithData(nil), &ipld.Link{Cid: to})
}

// Folder is a folder with one entry: a block, and so many bytes with all below it.
func Folder(name string, to cid.Cid, size uint64) (cid.Cid, error) {
	return root(merkledag.NodeWithData(unixfs.FolderPBData()), &ipld.Link{Name: name, Cid: to, Size: size})
}

func root(node *merkledag.ProtoNode, link *ipld.Link) (cid.Cid, error) {
	if err := node.SetCidBuilder(cid.V1Builder{Codec: cid.DagProtobuf, MhType: multihash.IDENTITY, MhLength: -1}); err != nil {
		return cid.Undef, fmt.Errorf("make a root for %s: %w", link.Cid, err)
	}
	if err := node.AddRawLink(link.Name, link); err != nil {
		return cid.Undef, fmt.Errorf("make a root for %s: %w", link.Cid, err)
	}
	if size := len(node.RawData()); size > longest {
		return cid.Undef, fmt.Errorf("a root for %s takes %d bytes; a CID holds %d", link.Cid, size, longest)
	}
	return node.Cid(), nil
}

// Block is the content of a CID that holds it itself.
func Block(c cid.Cid) []byte {
	decoded, err := multihash.Decode(c.Hash())
	if err != nil {
		return nil
	}
	return decoded.Digest
}
