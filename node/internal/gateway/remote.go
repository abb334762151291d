package gateway

import (
	"context"
	"errors"
	"iter"
	"net/http"

	"github.com/ipfs/boxo/blockstore"
	boxo "github.com/ipfs/boxo/gateway"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Reading is a function that fetches, from other cluster peers, the blocks that the node does not have.
type Reading = contract.Reading

func requestFrom(ctx context.Context) *request {
	r, _ := ctx.Value(requestKey{}).(*request) // always set, because only Serve calls the handler
	return r
}

func (r *request) readRemote(ctx context.Context, cids []cid.Cid) iter.Seq2[blocks.Block, error] {
	if r.read != nil {
		return r.read(ctx, cids)
	}
	return func(yield func(blocks.Block, error) bool) { yield(nil, ipld.ErrNotFound{Cid: cids[0]}) }
}

// maxCachedBytes limits the remote blocks cached per request. The cache is for the directories on
// the path, which boxo reads again for every path segment.
const maxCachedBytes = 4 << 20

func (r *request) cacheBlock(b blocks.Block) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cachedBytes+len(b.RawData()) > maxCachedBytes {
		return
	}
	if r.cache == nil {
		r.cache = map[cid.Cid]blocks.Block{}
	}
	r.cache[b.Cid()], r.cachedBytes = b, r.cachedBytes+len(b.RawData())
}

// maxRereadBytes limits how much a request may read repeatedly before its response begins. boxo
// restarts at the root for each path segment, so a short path into one large block of nested maps
// could occupy a core for half a minute.
const maxRereadBytes = 32 << 20

func (r *request) countRead(c cid.Cid, size int) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen == nil {
		return nil
	}
	if r.seen[c] {
		r.reread += size
	}
	r.seen[c] = true
	if r.reread > maxRereadBytes {
		return boxo.NewErrorStatusCode(errors.New("the path has too many segments inside large blocks; "+
			"request a CID further down the path"), http.StatusBadRequest)
	}
	return nil
}

// stopCountingReads lifts maxRereadBytes once the response has begun, because a file may contain
// one block many times.
func (r *request) stopCountingReads() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seen = nil
}

func (r *request) setMissing(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.missingErr = err
}

func (r *request) missing() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.missingErr
}

func (r *request) cachedBlock(c cid.Cid) blocks.Block {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cache[c]
}

// remoteExchange is a boxo exchange that gets blocks from other peers, through the Reading passed to Serve.
type remoteExchange struct{}

// GetBlock returns a block, or an error that determines the HTTP status.
func (remoteExchange) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	r := requestFrom(ctx)
	if b := r.cachedBlock(c); b != nil {
		return b, nil
	}
	for b, err := range r.readRemote(ctx, []cid.Cid{c}) {
		if err == nil {
			r.cacheBlock(b)
			return b, nil
		}
		r.setMissing(err)
		if code := api.CodeOf(err); code != api.CodeNotFound && !ipld.IsNotFound(err) {
			return nil, boxo.NewErrorStatusCode(err, code.HTTPStatus())
		}
	}
	return nil, ipld.ErrNotFound{Cid: c}
}

// GetBlocks closes its channel early if a block is unavailable. Files are read ahead, so that is an
// error only if the response needs the block.
func (remoteExchange) GetBlocks(ctx context.Context, cids []cid.Cid) (<-chan blocks.Block, error) {
	out := make(chan blocks.Block)
	go func() {
		defer close(out)
		r := requestFrom(ctx)
		for b, err := range r.readRemote(ctx, cids) {
			if err != nil {
				r.setMissing(err)
				return
			}
			select {
			case out <- b:
			case <-ctx.Done():
				return
			}
		}
	}()
	return out, nil
}

func (remoteExchange) NotifyNewBlocks(context.Context, ...blocks.Block) error { return nil }
func (remoteExchange) Close() error                                           { return nil }

// readOnlyStore discards writes, so that gateway clients cannot fill the disk with remote blocks.
type readOnlyStore struct{ blockstore.Blockstore }

func (readOnlyStore) Put(ctx context.Context, b blocks.Block) error { return dag.CountRead(ctx, b) }
func (readOnlyStore) PutMany(context.Context, []blocks.Block) error { return nil }
