package readahead

import (
	"context"
	"crypto/rand"
	"strings"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// boxo's file reader always loads ten children of a node at once. To make it load one, Pace puts an inline node,
// a spacer, between the node and each child.

// spacerMark tells spacers from the inline nodes of stored content. A reader ignores the data of a node with links.
var spacerMark = rand.Text()

// Allowed reports whether the request in ctx may read ahead among the children of b. See dag.ReserveChunks.
func Allowed(ctx context.Context, b blocks.Block) (bool, error) {
	return dag.ReserveChunks(ctx, b, childSizes(b))
}

// childSizes returns nil unless b is a node of a file.
func childSizes(b blocks.Block) []uint64 {
	if b.Cid().Type() != cid.DagProtobuf || dag.IsLeaf(b) || len(b.RawData()) > maxPacedBytes {
		return nil
	}
	node, err := merkledag.DecodeProtobuf(b.RawData())
	if err != nil {
		return nil
	}
	file, err := unixfs.FSNodeFromBytes(node.Data())
	if err != nil || file.Type() != unixfs.TFile || file.NumChildren() != len(node.Links()) {
		return nil
	}
	return file.BlockSizes()
}

// maxPacedBytes bounds the spacers of a node. It allows for the 1,024 links of the widest common layout.
const maxPacedBytes = 64 << 10

// Pace returns b or, unless Allowed, a block with the same CID and file content whose links are spacers. That
// block does not match its CID, so it must reach only a file reader.
func Pace(ctx context.Context, b blocks.Block) (blocks.Block, error) {
	if allowed, err := Allowed(ctx, b); allowed || err != nil {
		return b, err
	}
	node, err := merkledag.DecodeProtobuf(b.RawData())
	if err != nil {
		return nil, err
	}
	paced, links := merkledag.NodeWithData(node.Data()), node.Links()
	for i, size := range childSizes(b) {
		spacer, err := newSpacer(links[i], size)
		if err == nil {
			err = paced.AddRawLink("", &ipld.Link{Cid: spacer, Size: links[i].Size})
		}
		if err != nil {
			return nil, err
		}
	}
	return blocks.NewBlockWithCid(paced.RawData(), b.Cid())
}

func newSpacer(child *ipld.Link, size uint64) (cid.Cid, error) {
	file := unixfs.NewFSNode(unixfs.TFile)
	file.SetData([]byte(spacerMark))
	file.AddBlockSize(size)
	data, err := file.GetBytes()
	if err != nil {
		return cid.Undef, err
	}
	node := merkledag.NodeWithData(data)
	if err := node.AddRawLink("", child); err != nil {
		return cid.Undef, err
	}
	hash, err := multihash.Encode(node.RawData(), multihash.IDENTITY)
	return cid.NewCidV1(cid.DagProtobuf, hash), err
}

// Spacers returns the blocks of ids if they are links of a result of Pace, and otherwise nil.
func Spacers(ids []cid.Cid) (spacers []blocks.Block) {
	for _, id := range ids {
		b, inline := dag.Identity(id)
		if !inline || !strings.Contains(id.KeyString(), spacerMark) {
			return nil
		}
		spacers = append(spacers, b)
	}
	return spacers
}

// PacedService applies Pace to the blocks of Source. It is only for boxo's readers of UnixFS.
type PacedService struct {
	blockservice.BlockService
	Source blockservice.BlockGetter // the service, or a session of it
}

// GetBlock implements blockservice.BlockGetter.
func (s PacedService) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	b, err := s.Source.GetBlock(ctx, c)
	if err != nil {
		return nil, err
	}
	return Pace(ctx, b)
}

// GetBlocks implements blockservice.BlockGetter, which reports a failure by omitting the block.
func (s PacedService) GetBlocks(ctx context.Context, ids []cid.Cid) <-chan blocks.Block {
	out := make(chan blocks.Block, len(ids))
	if spacers := Spacers(ids); spacers != nil {
		for _, b := range spacers {
			out <- b
		}
		close(out)
		return out
	}
	go func() {
		defer close(out)
		for b := range s.Source.GetBlocks(ctx, ids) {
			if b, err := Pace(ctx, b); err == nil {
				out <- b
			}
		}
	}()
	return out
}
