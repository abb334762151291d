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
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Reading supplies a request with the blocks that the node does not have.
type Reading = contract.Reading

// requestFrom returns the request state in ctx.
func from(ctx context.Context) *request {
	r, _ := ctx.Value(requestKey{}).(*request) // always set, because only Serve calls the handler
	return r
}

// readRemote reads blocks from the request's Reading.
func (r *request) blocks(ctx context.Context, cids []cid.Cid) iter.Seq2[blocks.Block, error] {
	if r.read != nil {
		return r.read(ctx, cids)
	}
	return func(yield func(blocks.Block, error) bool) { yield(nil, ipld.ErrNotFound{Cid: cids[0]}) }
}

// maxCachedBytes limits the remote blocks cached per request. The cache is for the directories on
// the path, which boxo reads again for every path segment.
const rememberBytes = 4 << 20

func (r *request) remember(b blocks.Block) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.kept+len(b.RawData()) > rememberBytes {
		return
	}
	if r.memory == nil {
		r.memory = map[cid.Cid]blocks.Block{}
	}
	r.memory[b.Cid()], r.kept = b, r.kept+len(b.RawData())
}

// maxRereadBytes limits how much a request may read repeatedly before its response begins. boxo
// restarts at the root for each path segment, so a short path into one large block of nested maps
// could occupy a core for half a minute.
const rereadBytes = 32 << 20

func (r *request) again(c cid.Cid, size int) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.path == nil {
		return nil
	}
	if r.path[c] {
		r.reread += size
	}
	r.path[c] = true
	if r.reread > rereadBytes {
		return boxo.NewErrorStatusCode(errors.New("the path has too many segments inside large blocks; request a CID further down the path"), http.StatusBadRequest)
	}
	return nil
}

// stopCountingReads lifts maxRereadBytes once the response has begun, because a file may contain
// one block many times.
func (r *request) answered() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.path = nil
}

// setMissing records why a block was unavailable.
func (r *request) miss(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lack = err
}

func (r *request) missed() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lack
}

func (r *request) remembered(c cid.Cid) blocks.Block {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.memory[c]
}

// remoteExchange is a boxo exchange backed by the request's Reading.
type elsewhere struct{}

// GetBlock returns a block, or an error that determines the HTTP status.
func (elsewhere) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	r := from(ctx)
	if b := r.remembered(c); b != nil {
		return b, nil
	}
	for b, err := range r.blocks(ctx, []cid.Cid{c}) {
		if err == nil {
			r.remember(b)
			return b, nil
		}
		r.miss(err)
		if code := api.CodeOf(err); code != api.CodeNotFound && !ipld.IsNotFound(err) {
			return nil, boxo.NewErrorStatusCode(err, code.HTTPStatus())
		}
	}
	return nil, ipld.ErrNotFound{Cid: c}
}

// GetBlocks closes its channel early if a block is unavailable. Files are read ahead, so that is an
// error only if the response needs the block.
func (elsewhere) GetBlocks(ctx context.Context, cids []cid.Cid) (<-chan blocks.Block, error) {
	out := make(chan blocks.Block)
	go func() {
		defer close(out)
		r := from(ctx)
		for b, err := range r.blocks(ctx, cids) {
			if err != nil {
				r.miss(err)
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

func (elsewhere) NotifyNewBlocks(context.Context, ...blocks.Block) error { return nil }
func (elsewhere) Close() error                                           { return nil }

// readOnlyStore discards writes, so that gateway clients cannot fill the disk with remote blocks.
type unwritten struct{ blockstore.Blockstore }

func (unwritten) Put(context.Context, blocks.Block) error       { return nil }
func (unwritten) PutMany(context.Context, []blocks.Block) error { return nil }
