package content

import (
	"context"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/internal/content/readahead"
)

const (
	// blockTimeout is how long the local node, or the peers, may take to supply the next block.
	blockTimeout = 10 * time.Second
	// batchSize is the number of blocks that are requested together, to save round trips to a peer.
	batchSize = 16
)

// store reads the blocks of one request: from the local node, then from the peers, then from the
// network if that is allowed. It implements ipld.NodeGetter, and is safe for concurrent use.
type store struct {
	deps   *Deps
	remote *peerread.Reader         // for the blocks that the node lacks
	count  func(blocks.Block) error // charges a block to the memory of the request
	only   cid.Cid                  // if defined, the one block that the caller may read

	pace         func(blocks.Block) (blocks.Block, error) // see readahead.Pace
	mayReadAhead func(blocks.Block) (bool, error)         // see readahead.Allowed

	noteLocal func(blocks.Block) // may be nil
	nodeAway  atomic.Bool        // the local node was unavailable, so it is not asked again
}

// result is the outcome of reading one block.
type result struct {
	id    cid.Cid
	block blocks.Block
	err   error
}

// read returns one result for each CID, in order.
func (s *store) read(ctx context.Context, ids ...cid.Cid) []result {
	results := make([]result, len(ids))
	var missing []cid.Cid
	for i, id := range ids {
		if results[i] = s.readLocal(ctx, id); results[i].block == nil && results[i].err == nil {
			missing = append(missing, id)
		} else if results[i].err == nil && s.noteLocal != nil {
			s.noteLocal(results[i].block)
		}
		s.charge(&results[i])
	}
	if len(missing) == 0 {
		return results
	}
	fetched := s.remote.Read(ctx, missing)
	for i, id := range ids {
		if r := &results[i]; r.block == nil && r.err == nil {
			r.block, r.err = fetched[id].Block, s.explain(id, fetched[id].Err)
			s.charge(r)
		}
	}
	return results
}

// explain says what it means that no other peer has a block. Other errors, and nil, pass unchanged.
func (s *store) explain(id cid.Cid, err error) error {
	switch {
	case api.CodeOf(err) != api.CodeNotFound:
		return err
	case s.nodeAway.Load():
		return api.Errorf(api.CodeUnavailable, "this peer's IPFS node is unavailable, and no other peer has block %s", id)
	}
	return api.Errorf(api.CodeNotFound, "%w; add or pin the content, or wait until its pin is complete", err)
}

// charge fails a result whose block the request has no memory for.
func (s *store) charge(r *result) {
	if r.block != nil && r.err == nil {
		r.err = s.count(r.block)
	}
}

// readLocal returns a result with neither block nor error if the block must come from elsewhere.
func (s *store) readLocal(ctx context.Context, id cid.Cid) result {
	out := result{id: id, err: s.check(ctx, id)}
	if out.err != nil {
		return out
	}
	if inline, ok := dag.Identity(id); ok {
		out.block = inline
		return out
	}
	if dag.IsEmpty(id) {
		out.block, out.err = blocks.NewBlockWithCid(nil, id)
		return out
	}
	if s.nodeAway.Load() {
		return out
	}
	ctx, cancel := context.WithTimeout(ctx, blockTimeout)
	defer cancel()
	switch data, err := s.deps.Node.LocalBlock(ctx, id); api.CodeOf(err) {
	case "":
		out.block, out.err = blocks.NewBlockWithCid(data, id)
	case api.CodeUnavailable:
		s.nodeAway.Store(true)
	case api.CodeNotFound:
	default: // such as a denial by an external node, which the peers must not bypass
		out.err = err
	}
	return out
}

// check returns why a block must not be read, if there is a reason.
func (s *store) check(ctx context.Context, id cid.Cid) error {
	if s.only.Defined() && !id.Equals(s.only) {
		return api.Errorf(api.CodeForbidden, "forbidden: %s is not pinned recursively, so this token can read only its root block", s.only)
	}
	if denial := s.deps.Denied.Block(id); denial != nil {
		return api.Errorf(api.CodeGone, "%w", denial)
	}
	return ctx.Err()
}

// node decodes the block of a part of a file or a directory.
func (r result) node() (ipld.Node, error) {
	switch {
	case r.err != nil:
		return nil, r.err
	case r.id.Type() == cid.Raw:
		return merkledag.DecodeRawBlock(r.block)
	}
	node, err := merkledag.DecodeProtobufBlock(r.block)
	return node, malformed(r.id, err)
}

// Get implements ipld.NodeGetter.
func (s *store) Get(ctx context.Context, id cid.Cid) (ipld.Node, error) {
	return s.read(ctx, id)[0].node()
}

// GetMany implements ipld.NodeGetter. It sends an error after all nodes, because the error fails every
// block not sent yet, and a file reader asks for blocks that it may not need.
func (s *store) GetMany(ctx context.Context, ids []cid.Cid) <-chan *ipld.NodeOption {
	out := make(chan *ipld.NodeOption, len(ids))
	defer close(out)
	var first error
	for _, r := range s.readFileParts(ctx, ids) {
		if node, err := r.node(); err == nil {
			out <- &ipld.NodeOption{Node: node}
		} else if first == nil {
			first = err
		}
	}
	if first != nil {
		out <- &ipld.NodeOption{Err: first}
	}
	return out
}

// readFileParts is read for boxo's file reader.
func (s *store) readFileParts(ctx context.Context, ids []cid.Cid) (results []result) {
	if spacers := readahead.Spacers(ids); spacers != nil {
		for _, b := range spacers {
			results = append(results, result{id: b.Cid(), block: b})
		}
		return results
	}
	for _, r := range s.read(ctx, ids...) {
		results = append(results, s.paced(r))
	}
	return results
}

func (s *store) paced(r result) result {
	if r.err == nil {
		r.block, r.err = s.pace(r.block)
	}
	return r
}

// readBatch yields the results of read. Unless together is set, it reads each block only when it is needed.
func (s *store) readBatch(ctx context.Context, ids []cid.Cid, together bool) iter.Seq[result] {
	if together {
		return slices.Values(s.read(ctx, ids...))
	}
	return func(yield func(result) bool) {
		for _, id := range ids {
			if !yield(s.read(ctx, id)[0]) {
				return
			}
		}
	}
}
