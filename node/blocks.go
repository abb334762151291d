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
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writescope"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// PutBlocks stores blocks that the caller has verified against their CIDs. They are not durable
// until Pin or Sync is called. The error code is no_space if they do not all fit.
func (n *Node) PutBlocks(ctx context.Context, bs []blocks.Block) error {
	o, ctx, done, err := n.ops.begin(ctx, "write blocks")
	if err != nil {
		return err
	}
	defer done()
	if !writescope.Intact(ctx, o.store.Disks().Losses()) {
		return errDiskLost
	}
	hashes := make([]string, len(bs))
	for i, b := range bs {
		hashes[i] = dag.Key(b.Cid())
	}
	n.leases.Add(ctx, hashes...)
	return withCause(ctx, o.write(ctx, bs))
}

// Sync makes all blocks written so far durable. It is called before an add is reported as successful.
func (n *Node) Sync(ctx context.Context) error {
	o, ctx, done, err := n.ops.begin(ctx, "sync blocks")
	if err != nil {
		return err
	}
	defer done()
	o.beforeWrite()
	if err := o.core.Repo.Datastore().Sync(ctx, blockstore.BlockPrefix); err != nil {
		return withCause(ctx, fmt.Errorf("sync blocks: %w", blockrepo.WrapDiskFull(err)))
	}
	if !writescope.Intact(ctx, o.store.Disks().Losses()) {
		return errDiskLost
	}
	return nil
}

// blockTimeout bounds the fetch of a single block from connected nodes.
const blockTimeout = 10 * time.Second

// blockReader holds Node's methods for reading blocks. Embedding it puts them in the method set of
// Node as well as *Node; Node itself contains locks and so cannot have value receivers.
type blockReader struct{ ops *opTracker }

// LocalBlock reads and verifies a block from the local store. The error code is not_found if it is
// missing or corrupt.
func (r blockReader) LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error) {
	return r.local(ctx, c, (*blockrepo.Store).Get)
}

// LentBlocks yields, in order, those of the wanted blocks that are local, for transfer to another
// peer. It does not verify them: the receiver does, and hashing twice would take a sixth of a
// fetch's CPU time. A receiver that gets bad bytes calls LocalBlock, which records the corruption.
// The caller owns the returned bytes.
func (r blockReader) LentBlocks(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error] {
	return func(yield func(api.Block, error) bool) {
		ctx, end := blockrepo.WithPrefetch(ctx, wanted)
		defer end()
		contract.EachBlock(ctx, wanted, func(ctx context.Context, c cid.Cid) ([]byte, error) {
			return r.local(ctx, c, (*blockrepo.Store).GetUnverified)
		})(yield)
	}
}

func (r blockReader) local(ctx context.Context, c cid.Cid,
	read func(*blockrepo.Store, context.Context, ds.Key) ([]byte, error)) ([]byte, error) {
	o, ctx, done, err := r.ops.begin(ctx, "read "+c.String())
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
func (r blockReader) Block(ctx context.Context, c cid.Cid) ([]byte, error) {
	o, ctx, done, err := r.ops.begin(ctx, "read "+c.String())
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
	o, ctx, done, err := n.ops.begin(ctx, "resolve "+string(to))
	if err != nil {
		return cid.Undef, err
	}
	defer done()
	ctx, release := dag.MeterReads(ctx, dag.KeepsPath)
	defer release()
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
	release, err := o.gcLock.BeginWrite(ctx)
	if err != nil {
		return err
	}
	defer release()
	o.beforeWrite()
	if err := o.core.Blockstore.PutMany(ctx, bs); err != nil {
		return fmt.Errorf("write %d blocks: %w", len(bs), blockrepo.WrapDiskFull(err))
	}
	o.leaves.add(bs)
	if err := o.bitswap.NotifyNewBlocks(ctx, bs...); err != nil {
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
			return false, fmt.Errorf("look up block %s: %w", c, err)
		}
		w.Leaf(c, size)
		return true, nil
	}
	return o.visitVerified(ctx, w, c)
}

// visitPinned is visitLocal for blocks that are already pinned here, or have just been verified. It reads no
// packed leaf.
func (o *openNode) visitPinned(ctx context.Context, w *dag.Walk, c cid.Cid) (bool, error) {
	if c.Type() == cid.DagProtobuf {
		if size, leaf := o.store.LeafSize(blockrepo.Key(c)); leaf {
			w.Leaf(c, size)
			return true, nil
		}
	}
	return o.visitLocal(ctx, w, c)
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
	return true, w.VisitStored(b, func() (blocks.Block, error) { return o.read(ctx, c) })
}

// read reads and verifies a local block.
func (o *openNode) read(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	data, err := o.store.Get(ctx, blockrepo.Key(c))
	if err != nil {
		return nil, err
	}
	return blocks.NewBlockWithCid(data, c)
}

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

// blockSize returns the size of a block, or -1 if it is not local.
func (o *openNode) blockSize(ctx context.Context, c cid.Cid) (int, error) {
	if b, ok := dag.Identity(c); ok {
		return len(b.RawData()), nil
	}
	size, err := o.store.GetSize(ctx, blockrepo.Key(c))
	if blockrepo.IsMissing(err) {
		return -1, nil
	}
	return size, err
}

// readIfLocal is like read but returns nil if the block is missing.
func (o *openNode) readIfLocal(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	b, err := o.read(ctx, c)
	if blockrepo.IsMissing(err) {
		return nil, nil
	}
	return b, err
}
