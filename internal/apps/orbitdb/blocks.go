package orbitdb

import (
	"context"
	"crypto/sha256"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

// Node is this peer's IPFS node. See contract.Node.
type Node interface {
	Block(ctx context.Context, c cid.Cid) ([]byte, error)
	LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error)
	PutBlocks(ctx context.Context, batch []blocks.Block) error
	Lease(ctx context.Context) (release func(), err error)
}

// Connector is a Node that can connect to the origins of a request.
type Connector interface {
	Connect(ctx context.Context, nodes []peer.AddrInfo)
}

const (
	connectTimeout = 10 * time.Second
	maxBlockBytes  = 2 << 20 // the largest block that Bitswap transfers
	batchBytes     = 1 << 20
)

// store reads and writes the blocks of one request. Only read is safe for concurrent use.
type store struct {
	node    Node
	origins []peer.AddrInfo
	dial    sync.Once

	batch     []blocks.Block
	batchSize int
}

// read returns a block from this node or a connected one. what names it in errors.
func (s *store) read(ctx context.Context, what string, h hash) ([]byte, error) {
	c := h.cid(cid.DagCBOR)
	data, err := s.node.LocalBlock(ctx, c)
	if api.CodeOf(err) == api.CodeNotFound {
		s.dial.Do(func() { s.dialOrigins(ctx) })
		data, err = s.node.Block(ctx, c)
	}
	switch {
	case api.CodeOf(err) == api.CodeNotFound:
		return nil, api.Errorf(api.CodeNotFound, "no connected IPFS node sent %s %s; keep a node that has it online, "+
			"and name it in origins (and in ipfs.admit, if the cluster is private)", what, h)
	case err != nil:
		return nil, api.Errorf(api.CodeOf(err), "read %s %s: %w", what, h, err)
	case len(data) > maxBlockBytes:
		return nil, api.Errorf(api.CodeTooLarge, "%s %s has %d bytes, and IPFS transfers at most %d", what, h, len(data), maxBlockBytes)
	}
	return data, nil
}

// dialOrigins connects the node to the origins. If that fails, another node may still have the blocks.
func (s *store) dialOrigins(ctx context.Context) {
	if node, ok := s.node.(Connector); ok && len(s.origins) > 0 {
		ctx, cancel := context.WithTimeout(ctx, connectTimeout)
		defer cancel()
		node.Connect(ctx, s.origins)
	}
}

// write queues a block for the node. Blocks that the node has are written too, because a lease
// protects only written blocks from garbage collection.
func (s *store) write(ctx context.Context, h hash, data []byte) error {
	block, err := blocks.NewBlockWithCid(data, h.cid(cid.DagCBOR))
	if err != nil {
		return err
	}
	if s.batch, s.batchSize = append(s.batch, block), s.batchSize+len(data); s.batchSize < batchBytes {
		return nil
	}
	return s.flush(ctx)
}

// writeEncoded writes a block of the index, and returns its hash and size.
func (s *store) writeEncoded(ctx context.Context, data []byte) (hash, uint64, error) {
	h := hash(sha256.Sum256(data))
	return h, uint64(len(data)), s.write(ctx, h, data)
}

func (s *store) flush(ctx context.Context) error {
	batch := s.batch
	if s.batch, s.batchSize = nil, 0; len(batch) == 0 {
		return nil
	}
	return s.node.PutBlocks(ctx, batch)
}

// linkTo returns the link with which an index keeps a block and nothing else. If the block has links
// of its own, as a payload may, it is linked as raw bytes: otherwise content that nobody has would keep
// the index from ever being complete. Nodes store blocks by hash, so both CIDs name the same block.
func linkTo(h hash, data []byte) link {
	links, _, err := dag.Decode(h.cid(cid.DagCBOR), data)
	return link{hash: h, raw: err != nil || len(links) > 0}
}
