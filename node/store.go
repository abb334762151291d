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

// PutBlocks writes blocks whose content the caller has verified against their
// CIDs. When it returns they are in the store (not yet synced to the disk: Pin
// does that). The error is no_space when there is no room for all of them.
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
	n.written.Note(hashes...)
	return ended(ctx, o.write(ctx, bs))
}

// Sync makes the blocks that were written so far survive a crash: it returns
// when they are on the disk. An add calls it before it is acknowledged.
func (n *Node) Sync(ctx context.Context) error {
	o, ctx, done, err := n.begin(ctx, "sync blocks")
	if err != nil {
		return err
	}
	defer done()
	if err := o.core.Repo.Datastore().Sync(ctx, blockstore.BlockPrefix); err != nil {
		return ended(ctx, fmt.Errorf("sync blocks: %w", blockrepo.Full(err)))
	}
	return nil
}

// blockWait is how long the nodes that this one is connected with have to send a
// block that is not here.
const blockWait = 10 * time.Second

// reads are single blocks that others ask for.
type reads struct{ running *operations }

// LocalBlock reads one block of this node alone. The error is not_found when it is
// not here, or damaged.
func (r reads) LocalBlock(ctx context.Context, c cid.Cid) ([]byte, error) {
	return r.local(ctx, c, (*blockrepo.Store).Get)
}

// LentBlocks yields those of some blocks that this node has, in their order, for another peer.
// That compares what it gets with the CIDs: to do it here as well takes a sixth of the processor
// time of a fetch. Who gets other bytes asks for LocalBlock. The bytes are the caller's.
func (r reads) LentBlocks(ctx context.Context, wanted []api.Cid) iter.Seq2[api.Block, error] {
	return func(yield func(api.Block, error) bool) {
		ctx, end := blockrepo.InSeries(ctx, wanted)
		defer end()
		contract.EachBlock(ctx, wanted, func(ctx context.Context, c cid.Cid) ([]byte, error) {
			return r.local(ctx, c, (*blockrepo.Store).Uncompared)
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
		return nil, api.Errorf(api.CodeNotFound, "block %s is not here", c)
	}
	if err != nil {
		return nil, fmt.Errorf("read block %s: %w", c, ended(ctx, err))
	}
	if !o.store.OneLog() { // a datastore of Kubo's may hand out what it keeps
		data = slices.Clone(data)
	}
	return data, nil
}

// Block reads one block: of this node, or else of a connected one. The error is
// not_found when none has sent it in time.
func (r reads) Block(ctx context.Context, c cid.Cid) ([]byte, error) {
	o, ctx, done, err := r.running.begin(ctx, "read "+c.String())
	if err != nil {
		return nil, err
	}
	defer done()
	short, cancel := context.WithTimeout(ctx, blockWait)
	defer cancel()
	block, err := o.core.Blocks.GetBlock(short, c)
	if err != nil && short.Err() != nil && ctx.Err() == nil {
		return nil, api.Errorf(api.CodeNotFound, "no node here has block %s", c)
	}
	if err != nil {
		return nil, fmt.Errorf("read block %s: %w", c, ended(ctx, err))
	}
	return block.RawData(), nil
}

// Resolve follows a path to a CID: that of the block that it ends in. The error is invalid for what is no path,
// not_found for one that leads nowhere, and unavailable when ctx ended before the
// blocks on the way were had.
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

// write stores blocks between collections and offers them to waiting peers.
func (o *opened) write(ctx context.Context, bs []blocks.Block) error {
	if len(bs) == 0 {
		return nil
	}
	release, err := o.gate.Touch(ctx)
	if err != nil {
		return err
	}
	defer release()
	if err := o.core.Blockstore.PutMany(ctx, bs); err != nil {
		return fmt.Errorf("write %d blocks: %w", len(bs), blockrepo.Full(err))
	}
	o.leaves.add(bs)
	if err := o.core.Bitswap.NotifyNewBlocks(ctx, bs...); err != nil {
		return fmt.Errorf("offer %d blocks: %w", len(bs), err)
	}
	return nil
}

// visitLocal visits a block if it is in the local store. It asks the disk, not
// what Kubo remembers of it.
func (o *opened) visitLocal(ctx context.Context, w *dag.Walk, c cid.Cid) (bool, error) {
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
	return o.visitWhole(ctx, w, c)
}

// visitWhole is visitLocal for a block whose bytes are to be read and checked,
// whether or not they matter to the walk.
func (o *opened) visitWhole(ctx context.Context, w *dag.Walk, c cid.Cid) (bool, error) {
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

// read reads a block from the disk and checks it.
func (o *opened) read(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	data, err := o.store.Get(ctx, blockrepo.Key(c))
	if err != nil {
		return nil, err
	}
	return blocks.NewBlockWithCid(data, c)
}

// fetcher is the part of boxo's exchange.Fetcher that is needed.
type fetcher interface {
	GetBlocks(context.Context, []cid.Cid) (<-chan blocks.Block, error)
}

// feeders bring the blocks of several requests of one session together.
type feeders struct {
	session fetcher
	out     chan<- blocks.Block
	rest    chan<- []cid.Cid
	held    *holding // counts what came; its owner takes off what is written
	group   sync.WaitGroup
}

// newFeeders returns those that write to out. rest, unless nil, is told of each request that
// has ended what did not come; it gets that behind the blocks that did.
func newFeeders(session fetcher, out chan<- blocks.Block, rest chan<- []cid.Cid, held *holding) *feeders {
	return &feeders{session: session, out: out, rest: rest, held: held}
}

// ask requests blocks until ctx ends. The list is the feeders' from then on.
func (f *feeders) ask(ctx context.Context, cids []cid.Cid) error {
	in, err := f.session.GetBlocks(ctx, cids)
	if err != nil {
		return fmt.Errorf("ask for %d blocks: %w", len(cids), err)
	}
	f.group.Go(func() {
		came := make(map[string]bool, len(cids))
		for b := range in {
			f.held.add(len(b.RawData()))
			select {
			case f.out <- b:
				came[dag.Key(b.Cid())] = true
			case <-ctx.Done():
				return
			}
		}
		if f.rest == nil {
			return
		}
		select {
		case f.rest <- slices.DeleteFunc(cids, func(c cid.Cid) bool { return came[dag.Key(c)] }):
		case <-ctx.Done():
		}
	})
	return nil
}

// wait returns when all requests have ended, which their contexts make them do.
func (f *feeders) wait() { f.group.Wait() }

// rememberedLeaves is how many are remembered at least: 8 GiB of a file in
// pieces of 256 KiB, in 3 to 6 MB with as many more.
const rememberedLeaves = 32 << 10

// leaves are blocks of dag-pb that were written lately and link to nothing. The pin
// of an add comes right behind its blocks, and without this all of them would be
// read and hashed again only to see that. What a CID stands for never changes;
// whether its block is there is still asked of the disk.
type leaves struct {
	mu     sync.Mutex
	recent dag.Recent
}

func (l *leaves) add(bs []blocks.Block) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recent.Limit = rememberedLeaves
	for _, b := range bs {
		if b.Cid().Type() == cid.DagProtobuf && dag.IsLeaf(b) {
			l.recent.Visit(b.Cid())
		}
	}
}

func (l *leaves) has(c cid.Cid) bool {
	if c.Type() != cid.DagProtobuf {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.recent.Has(c)
}
