package node

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/path"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// PutBlocks stores blocks that the caller has verified against their CIDs. They are not durable
// until Pin or Sync is called. The error code is no_space if they do not all fit.
func (n *Node) PutBlocks(ctx context.Context, bs []blocks.Block) error {
	o, ctx, done, err := n.begin(ctx, "write blocks")
	if err != nil {
		return err
	}
	defer done()
	hashes := make([]string, len(bs))
	for i, b := range bs {
		hashes[i] = dag.Key(b.Cid())
	}
	n.written.Add(hashes...)
	return withCause(ctx, o.write(ctx, bs))
}

// Sync makes all blocks written so far durable. An add calls it before it is acknowledged.
func (n *Node) Sync(ctx context.Context) error {
	o, ctx, done, err := n.begin(ctx, "sync blocks")
	if err != nil {
		return err
	}
	defer done()
	if err := o.core.Repo.Datastore().Sync(ctx, blockstore.BlockPrefix); err != nil {
		return withCause(ctx, fmt.Errorf("sync blocks: %w", blockrepo.WrapDiskFull(err)))
	}
	return nil
}

// blockTimeout bounds the fetch of a single block from connected nodes.
const blockTimeout = 10 * time.Second

type reads struct{ running *operations }

// LocalBlock reads and verifies a block from the local store. The error code is not_found if it is
// missing or corrupt.
func (r reads) LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error) {
	return r.local(ctx, c, (*blockrepo.Store).Get)
}

// LentBlocks yields, in order, those of the wanted blocks that are local, for transfer to another
// peer. It does not verify them: the receiver does, and hashing twice would take a sixth of a
// fetch's CPU time. A receiver that gets bad bytes calls LocalBlock, which records the corruption.
// The caller owns the returned bytes.
func (r reads) LentBlocks(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error] {
	return func(yield func(api.Block, error) bool) {
		ctx, end := blockrepo.WithPrefetch(ctx, wanted)
		defer end()
		contract.EachBlock(ctx, wanted, func(ctx context.Context, c cid.Cid) ([]byte, error) {
			return r.local(ctx, c, (*blockrepo.Store).GetUnverified)
		})(yield)
	}
}

func (r reads) local(ctx context.Context, c cid.Cid, read func(*blockrepo.Store, context.Context, ds.Key) ([]byte, error)) ([]byte, error) {
	o, ctx, done, err := r.running.begin(ctx, "read "+c.String())
	if err != nil {
		return nil, err
	}
	defer done()
	data, err := read(o.store, ctx, blockrepo.Key(c))
	if blockrepo.IsMissing(err) {
		return nil, api.Errorf(api.CodeNotFound, "block %s is not on this peer", c)
	}
	if err != nil {
		return nil, fmt.Errorf("read block %s: %w", c, withCause(ctx, err))
	}
	if !o.store.SharedLog() { // Kubo's datastores may return their internal buffer
		data = slices.Clone(data)
	}
	return data, nil
}

// Block reads a block from the local store or, failing that, from a connected node. The error code
// is not_found if no node sends it in time.
func (r reads) Block(ctx context.Context, c cid.Cid) ([]byte, error) {
	o, ctx, done, err := r.running.begin(ctx, "read "+c.String())
	if err != nil {
		return nil, err
	}
	defer done()
	short, cancel := context.WithTimeout(ctx, blockTimeout)
	defer cancel()
	block, err := o.core.Blocks.GetBlock(short, c)
	if err != nil && short.Err() != nil && ctx.Err() == nil {
		return nil, api.Errorf(api.CodeNotFound, "no connected node has block %s", c)
	}
	if err != nil {
		return nil, fmt.Errorf("read block %s: %w", c, withCause(ctx, err))
	}
	return block.RawData(), nil
}

// Resolve returns the CID of the block in which a path ends. The error code is invalid for a
// malformed path, not_found if the path does not exist, and unavailable if ctx ends before the
// blocks along it arrive.
func (n *Node) Resolve(ctx context.Context, to api.Path) (cid.Cid, error) {
	p, err := path.NewPath(string(to))
	if err != nil {
		return cid.Undef, api.Errorf(api.CodeInvalid, "resolve %s: %w", to, err)
	}
	o, ctx, done, err := n.begin(ctx, "resolve "+string(to))
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	resolved, _, err := o.api.ResolvePath(ctx, p)
	switch {
	case ctx.Err() != nil:
		return cid.Undef, api.Errorf(api.CodeUnavailable, "resolve %s: %w", to, context.Cause(ctx))
	case err != nil:
		return cid.Undef, api.Errorf(api.CodeNotFound, "resolve %s: %w", to, err)
	}
	return resolved.RootCid(), nil
}

// write stores blocks under the GC lock and notifies the peers that want them.
func (o *openNode) write(ctx context.Context, bs []blocks.Block) error {
	if len(bs) == 0 {
		return nil
	}
	release, err := o.gcLock.Touch(ctx)
	if err != nil {
		return err
	}
	defer release()
	if err := o.core.Blockstore.PutMany(ctx, bs); err != nil {
		return fmt.Errorf("write %d blocks: %w", len(bs), blockrepo.WrapDiskFull(err))
	}
	o.leaves.add(bs)
	if err := o.core.Bitswap.NotifyNewBlocks(ctx, bs...); err != nil {
		return fmt.Errorf("notify bitswap of %d blocks: %w", len(bs), err)
	}
	return nil
}

// visitLocal visits c in the traversal if its block is local, and reports whether it is. It reads
// the content only if the traversal needs it.
func (o *openNode) visitLocal(ctx context.Context, w *dag.Walk, c cid.Cid) (bool, error) {
	if b, ok := dag.Identity(c); ok {
		return true, w.Visit(b)
	}
	if !w.NeedsContent(c) || o.leaves.has(c) {
		size, err := o.store.GetSize(ctx, blockrepo.Key(c))
		if blockrepo.IsMissing(err) {
			return false, nil
		}
		if err != nil {
			return false, fmt.Errorf("look for block %s: %w", c, err)
		}
		w.Leaf(c, size)
		return true, nil
	}
	return o.visitVerified(ctx, w, c)
}

// visitVerified is like visitLocal but always reads and verifies the block.
func (o *openNode) visitVerified(ctx context.Context, w *dag.Walk, c cid.Cid) (bool, error) {
	if b, ok := dag.Identity(c); ok {
		return true, w.Visit(b)
	}
	b, err := o.read(ctx, c)
	if blockrepo.IsMissing(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("read block %s: %w", c, err)
	}
	return true, w.Visit(b)
}

// read reads and verifies a local block.
func (o *openNode) read(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	data, err := o.store.Get(ctx, blockrepo.Key(c))
	if err != nil {
		return nil, err
	}
	return blocks.NewBlockWithCid(data, c)
}

// fetcher is the subset of boxo's exchange.Fetcher that a fetch uses.
type fetcher interface {
	GetBlocks(context.Context, []cid.Cid) (<-chan blocks.Block, error)
}

// requestGroup merges the blocks of one session's concurrent requests into one channel.
type requestGroup struct {
	session  fetcher
	out      chan<- blocks.Block
	rest     chan<- []cid.Cid
	buffered *bufferGauge // incremented on receipt; the consumer decrements it after writing
	group    sync.WaitGroup
}

// newRequestGroup returns a group that sends blocks to out. If rest is not nil, each request sends
// the CIDs it did not get to rest, after its blocks.
func newRequestGroup(session fetcher, out chan<- blocks.Block, rest chan<- []cid.Cid, buffered *bufferGauge) *requestGroup {
	return &requestGroup{session: session, out: out, rest: rest, buffered: buffered}
}

// request starts a request that runs until it is complete or ctx ends. It takes ownership of cids.
func (f *requestGroup) request(ctx context.Context, cids []cid.Cid) error {
	in, err := f.session.GetBlocks(ctx, cids)
	if err != nil {
		return fmt.Errorf("request %d blocks: %w", len(cids), err)
	}
	f.group.Go(func() {
		received := make(map[string]bool, len(cids))
		for b := range in {
			f.buffered.add(len(b.RawData()))
			select {
			case f.out <- b:
				received[dag.Key(b.Cid())] = true
			case <-ctx.Done():
				return
			}
		}
		if f.rest == nil {
			return
		}
		select {
		case f.rest <- slices.DeleteFunc(cids, func(c cid.Cid) bool { return received[dag.Key(c)] }):
		case <-ctx.Done():
		}
	})
	return nil
}

// wait waits for all requests to end. Cancel their contexts first.
func (f *requestGroup) wait() { f.group.Wait() }

// leafCacheSize is the minimum number of leaves remembered, enough for 8 GiB in 256 KiB chunks. The
// cache holds up to twice as many, in 3 to 6 MB.
const leafCacheSize = 32 << 10

// leafCache remembers recently written dag-pb blocks that have no links. An add is pinned right
// after its blocks are written, and the pin would otherwise read and hash them all again just to
// look for links. The cache does not imply that a block is still present.
type leafCache struct {
	mu     sync.Mutex
	recent dag.Recent
}

func (l *leafCache) add(bs []blocks.Block) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recent.Limit = leafCacheSize
	for _, b := range bs {
		if b.Cid().Type() == cid.DagProtobuf && dag.IsLeaf(b) {
			l.recent.Visit(b.Cid())
		}
	}
}

func (l *leafCache) has(c cid.Cid) bool {
	if c.Type() != cid.DagProtobuf {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.recent.Has(c)
}
