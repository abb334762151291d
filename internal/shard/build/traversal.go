package build

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"sync/atomic"

	"github.com/ipfs/boxo/verifcid"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

const (
	maxRequests      = 4 // in flight
	requestBytes     = 4 << 20
	minRequestBlocks = 4
	maxRequestBlocks = 64
)

// traversal reads the blocks of a pin that are in none of its shards yet, in about the order of the DAG.
type traversal struct {
	pin      api.Pin
	index    Index
	read     contract.Reading
	memory   *share.Pool
	scratch  *scratch.Dir
	progress func(blocks, bytes uint64)
	more     func(context.Context) error // called once after the first block; may be nil

	walk     *dag.Walk
	order    sourcegateway.Order
	requests []*request
	batch    int         // blocks in the next request
	waiting  atomic.Bool // for a block
	err      error       // with which the traversal itself failed
}

// request is a batch of blocks that are being read.
type request struct {
	cids    []cid.Cid
	sharded map[cid.Cid]bool // those that are read only for their links
	memory  *share.Lease
	done    chan struct{}
	got     map[cid.Cid]blocks.Block // valid after done, like err
	err     error
}

var errStopped = errors.New("the consumer stopped")

func (t *traversal) lease() *share.Lease {
	return t.memory.Lease(cmp.Or(t.pin.Namespace, api.DefaultNamespace))
}

func (t *traversal) blocks(ctx context.Context) iter.Seq2[blocks.Block, error] {
	return func(yield func(blocks.Block, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		err := t.run(ctx, func(b blocks.Block) bool { return yield(b, nil) })
		cancel()
		for _, r := range t.requests {
			<-r.done
			r.memory.Close()
		}
		if err != nil && !errors.Is(err, errStopped) {
			t.err = err
			yield(nil, err)
		}
	}
}

func (t *traversal) run(ctx context.Context, emit func(blocks.Block) bool) (err error) {
	if t.walk, err = dag.NewWalk(t.pin.Cid.Cid, -1); err != nil {
		return err
	}
	t.walk.Pending, t.batch = t.lease(), minRequestBlocks
	defer t.walk.Pending.Close()
	t.walk.Scratch = t.scratch.For(t.pin.Namespace)
	defer t.walk.Close()
	for {
		if err := t.fill(ctx); err != nil || len(t.requests) == 0 {
			return cmp.Or(err, t.walk.Err(), t.report())
		}
		r := t.requests[0]
		t.waiting.Store(true)
		<-r.done
		t.waiting.Store(false)
		if r.err == nil && t.more != nil {
			r.err, t.more = t.more(ctx), nil
		}
		if err := t.consume(r, emit); err != nil {
			return err
		}
		r.memory.Close()
		t.requests = slices.Delete(t.requests, 0, 1)
	}
}

// fill starts requests for the pending blocks.
func (t *traversal) fill(ctx context.Context) error {
	requests, batch, strict := maxRequests, t.batch, t.order.Strict()
	if strict {
		requests, batch = 1, 1
	}
	for len(t.requests) < requests {
		r := &request{sharded: map[cid.Cid]bool{}, got: map[cid.Cid]blocks.Block{}, done: make(chan struct{})}
		for len(r.cids) < batch {
			c, ok := t.walk.Next()
			if !ok {
				break
			}
			if err := cmp.Or(ctx.Err(), t.plan(r, c)); err != nil {
				return err
			}
		}
		if len(r.cids) == 0 {
			return nil
		}
		if strict {
			t.order.Expect(t.walk.Peek(0, sourcegateway.Lookahead))
		}
		r.memory, t.requests = t.lease(), append(t.requests, r)
		go func() {
			defer close(r.done)
			r.err = t.receive(ctx, r)
		}()
	}
	return nil
}

// plan adds a block to a request unless it can be visited without one.
func (t *traversal) plan(r *request, c cid.Cid) error {
	if block, inline := dag.Identity(c); inline {
		return t.walk.Visit(block)
	}
	if err := verifcid.ValidateCid(verifcid.DefaultAllowlist, c); err != nil {
		return api.Errorf(api.CodeInvalid, "block %s has a CID that is not allowed: %w", c, err)
	}
	size, sharded, err := t.index.SizeIn(t.pin.Sharding.Layout, c)
	if _, requested := r.sharded[c]; err != nil || requested {
		return err
	}
	if sharded && !t.walk.NeedsContent(c) {
		t.walk.Leaf(c, size)
	} else {
		r.cids, r.sharded[c] = append(r.cids, c), sharded
	}
	return nil
}

func (t *traversal) receive(ctx context.Context, r *request) error {
	for block, err := range t.read(ctx, slices.Clone(r.cids)) {
		if err != nil {
			return err
		}
		if r.memory.Grow(int64(len(block.RawData()))) != nil {
			return api.Errorf(api.CodeUnavailable, "the blocks in transit exceed the namespace's share of this peer's memory; "+
				"shard fewer pins at a time").Because(api.ReasonInternal)
		}
		r.got[block.Cid()] = block
		t.progress(0, 0)
	}
	return nil
}

// consume visits the blocks of a finished request, and emits the new ones.
func (t *traversal) consume(r *request, emit func(blocks.Block) bool) error {
	if r.err != nil {
		return r.err
	}
	largest := 1
	for _, c := range slices.Backward(r.cids) { // the links of the last visit come first
		if r.got[c] == nil {
			return api.Errorf(api.CodeNotFound, "no reachable peer has block %s", c)
		}
		if err := t.walk.Visit(r.got[c]); err != nil {
			return err
		}
		largest = max(largest, len(r.got[c].RawData()))
	}
	if err := t.report(); err != nil {
		return err
	}
	t.batch = max(minRequestBlocks, min(requestBytes/largest, t.batch+len(r.cids), maxRequestBlocks))
	for _, c := range r.cids {
		if !r.sharded[c] && !emit(r.got[c]) {
			return errStopped
		}
	}
	return nil
}

// report passes the progress on, and checks it against the pin's size limit.
func (t *traversal) report() error {
	count, bytes := t.walk.Progress()
	t.progress(count, bytes)
	if limit := t.pin.MaxSize; limit > 0 && bytes > uint64(limit) {
		return api.Errorf(api.CodeTooLarge, "pin exceeds its max-size of %s", limit).Exceeding(api.LimitOfPin)
	}
	return nil
}
