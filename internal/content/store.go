package content

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/contract"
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
	deps       *Deps
	newSession func() contract.Reading  // reads from the peers
	count      func(blocks.Block) error // charges a block to the memory of the request
	only       cid.Cid                  // if defined, the one block that the caller may read

	nodeAway atomic.Bool // the local node was unavailable, so it is not asked again
	peers    atomic.Pointer[contract.Reading]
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
	var missing []*result
	for i, id := range ids {
		if results[i] = s.readLocal(ctx, id); results[i].block == nil && results[i].err == nil {
			missing = append(missing, &results[i])
		}
		s.charge(&results[i])
	}
	s.readFromPeers(ctx, slices.Clone(missing))
	if s.deps.Network {
		s.readFromNetwork(ctx, missing)
	}
	for _, r := range missing {
		s.charge(r)
	}
	return results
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

// readFromPeers completes the results. After a timeout it tries once more in a new session, which
// searches the peers instead of asking the one that has stopped sending.
func (s *store) readFromPeers(ctx context.Context, missing []*result) {
	for retried := false; len(missing) > 0; {
		var err error
		var timedOut bool
		missing, timedOut, err = s.askPeers(ctx, missing)
		switch {
		case len(missing) == 0:
		case timedOut && !retried:
			s.peers.Store(nil)
			retried = true
		case api.CodeOf(err) == api.CodeNotFound && !s.nodeAway.Load(): // a session fails at its first missing block
			missing[0].err = api.Errorf(api.CodeNotFound, "%w; add or pin the content, or wait until its pin is complete", err)
			missing = missing[1:]
		default:
			if timedOut {
				err = api.Errorf(api.CodeUnavailable, "no peer sent block %s within %s; check them with 'cluster-ctl health check'", missing[0].id, blockTimeout)
			} else if err == nil || api.CodeOf(err) == api.CodeNotFound {
				err = api.Errorf(api.CodeUnavailable, "this peer's IPFS node is unavailable, and no other peer has block %s", missing[0].id)
			}
			for _, r := range missing {
				r.err = err
			}
			return
		}
	}
}

// askPeers stores the blocks that one call to the peers yields, and returns the results that still lack one.
func (s *store) askPeers(parent context.Context, missing []*result) (left []*result, timedOut bool, err error) {
	session := s.peers.Load()
	if session == nil {
		session = new(s.newSession())
		s.peers.Store(session)
	}
	var ids []cid.Cid
	for _, r := range missing {
		if !slices.Contains(ids, r.id) {
			ids = append(ids, r.id)
		}
	}
	ctx, cancel := context.WithCancel(parent)
	defer cancel()
	stalled := time.AfterFunc(blockTimeout, cancel)
	defer stalled.Stop()
	for block, err := range (*session)(ctx, ids) {
		if err != nil {
			return missing, ctx.Err() != nil && parent.Err() == nil, err
		}
		stalled.Reset(blockTimeout)
		missing = slices.DeleteFunc(missing, func(r *result) bool {
			if r.id.Equals(block.Cid()) {
				r.block = block
			}
			return r.block != nil
		})
	}
	return missing, false, nil
}

// readFromNetwork fetches the blocks that the peers did not supply. Node.Block has a timeout.
func (s *store) readFromNetwork(ctx context.Context, results []*result) {
	var fetches sync.WaitGroup
	for _, r := range results {
		if r.block != nil {
			continue
		}
		fetches.Go(func() {
			if data, err := s.deps.Node.Block(ctx, r.id); err == nil { // otherwise the peers' error stands
				r.block, r.err = blocks.NewBlockWithCid(data, r.id)
			}
		})
	}
	fetches.Wait()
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
	for _, r := range s.read(ctx, ids...) {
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
