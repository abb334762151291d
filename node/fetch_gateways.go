package node

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/node/internal/peerfetch"
)

const (
	// gatewayWriteInterval is how long a block from a gateway may wait to be written, and so to reach the other holders.
	gatewayWriteInterval = 100 * time.Millisecond
	// maxSetAside limits the missing blocks that a transfer from gateways passes over.
	maxSetAside = 4 * fetchWindow
)

// These end a transfer from gateways, but not the fetch.
var (
	errLeaveGateways  = errors.New("the gateways no longer deliver")
	errStayAtGateways = errors.New("the next round must choose how to continue at the gateways")
)

// gatewayTransfer continues the traversal of a fetch strictly depth first, which is the order of a CAR. It takes each
// block of f.missing with all its descendants, and then the rest of the walk.
//
// It visits a block before the block is written. A failed write ends the fetch, and parents are written first, as
// GC requires.
type gatewayTransfer struct {
	*fetch
	gauge          *bufferGauge
	bitswap        func() exchange.Fetcher
	writes, probes <-chan time.Time
	outdone        <-chan struct{} // closed when another holder should download instead

	mark      int       // of the walk, before the descendants of f.missing
	aside     []cid.Cid // that no gateway has sent
	unwritten []blocks.Block
}

// fetchFromGateways downloads from the source gateways for as long as they deliver, if a search has found a block
// there. It leaves the rest in f.missing.
func (f *fetch) fetchFromGateways(parent context.Context) error {
	if !f.onGateway.Defined() {
		return nil
	}
	defer f.gateways.Release()
	var watch sync.WaitGroup
	defer watch.Wait()
	ctx, cancel := context.WithCancel(parent)
	defer cancel()
	outdone, atRoot := make(chan struct{}), f.atRoot()
	watch.Go(func() {
		defer close(outdone)
		f.download.AwaitBetter(ctx)
	})
	f.node.fetchBuffer.awaitRoom(ctx)
	t := &gatewayTransfer{fetch: f, gauge: f.node.fetchBuffer.open(), outdone: outdone, mark: f.walk.Mark(),
		writes: time.Tick(gatewayWriteInterval), probes: time.Tick(peerfetch.ProbeInterval),
		bitswap: sync.OnceValue(func() exchange.Fetcher { return peerread.NewBitswapSession(ctx, f.open.bitswap) })}
	defer t.gauge.close()
	err := t.run(ctx)
	f.missing = append(f.missing, t.aside...)
	stay := atRoot && err == errNextRound
	switch err {
	case errLeaveGateways:
		err = nil
	case errStayAtGateways:
		err, stay = errNextRound, true
	}
	if err = cmp.Or(t.write(ctx), ctx.Err(), err); err != nil && err != errNextRound {
		return err
	}
	if !stay {
		f.onGateway = cid.Undef
	}
	f.gateways.Release() // advance may wait for a permit
	if err := f.visitPrefetched(ctx); err != nil {
		return err
	}
	return cmp.Or(f.advance(ctx), err)
}

// run requests the entire DAG, once, if little of it is local. Otherwise it rereads the DAG if that is better, or
// begins with the block that was found.
func (t *gatewayTransfer) run(ctx context.Context) error {
	count, size := t.walk.Progress()
	if !t.atRoot() && !t.askedForDAG && t.base == nil && count <= uint64(len(t.missing)) && size <= peerfetch.MaxGatewayBlock {
		t.askedForDAG = true
		if root, err := t.open.read(ctx, t.root); err == nil {
			t.gateways.StartAt(root, t.missing)
			return t.traverse(ctx)
		}
	}
	if !t.atRoot() {
		if car := t.planReread(); car != nil {
			return t.reread(ctx, car)
		}
	}
	if i := slices.Index(t.missing, t.onGateway); i > 0 {
		t.missing[0], t.missing[i] = t.missing[i], t.missing[0]
	}
	return t.traverse(ctx)
}

func (t *gatewayTransfer) traverse(ctx context.Context) error {
	for n, misses := 1, 0; ; n++ {
		if n%256 == 0 {
			if err := t.checkpoint(ctx); err != nil {
				return err
			}
		}
		c, ok := t.next()
		if !ok {
			return nil
		}
		visited, err := t.visit(ctx, c)
		if misses++; visited {
			misses = 0
		} else {
			t.aside = append(t.aside, c)
		}
		switch {
		case err != nil:
			return err
		case visited && c == t.root: // the rest needs a permit, and only one holder downloads it
			return errNextRound
		case c != t.root && t.gateways.Interrupted():
			return errStayAtGateways
		case misses >= peerfetch.MaxMisses, !visited && len(t.aside)+len(t.missing) > maxSetAside:
			return errLeaveGateways
		}
	}
}

func (t *gatewayTransfer) next() (cid.Cid, bool) {
	if len(t.missing) == 0 {
		return t.walk.Next()
	}
	c, ok := t.walk.NextSince(t.mark)
	if !ok {
		c, t.missing = t.missing[0], t.missing[1:]
	}
	return c, true
}

// upcoming returns the missing blocks among those that next returns soon, as far as the limits allow.
func (t *gatewayTransfer) upcoming(ctx context.Context, quota int) []cid.Cid {
	limit := t.tokens.BatchSize(min(sourcegateway.Lookahead, quota-1, t.gauge.window(peerfetch.MaxGatewayBlock, 0)), 0)
	mark := t.mark
	if len(t.missing) == 0 {
		mark = 0
	}
	soon := t.walk.Peek(mark, limit)
	soon = append(soon, t.missing[:min(limit-len(soon), len(t.missing))]...)
	return slices.DeleteFunc(soon, func(c cid.Cid) bool {
		size, err := t.open.blockSize(ctx, c)
		return size >= 0 || err != nil
	})
}

// visit visits a block from the store or from outside, and reports whether there was one.
func (t *gatewayTransfer) visit(ctx context.Context, c cid.Cid) (bool, error) {
	if local, err := t.visitStored(ctx, t.walk, c); err != nil {
		return false, err
	} else if local {
		return true, t.countRepeats(ctx, c)
	}
	quota, err := t.requestQuota(ctx)
	if err != nil {
		return false, err
	}
	b, end := t.receive(ctx, c, func(ctx context.Context) blocks.Block {
		return t.gateways.Get(ctx, c, func() []cid.Cid { return t.upcoming(ctx, quota) })
	})
	if b == nil {
		return false, end
	}
	return true, cmp.Or(t.walk.Visit(b), t.keep(ctx, b), end)
}

// keep adds a block to the next write, and makes that write if it is due.
func (t *gatewayTransfer) keep(ctx context.Context, b blocks.Block) error {
	t.gauge.add(len(b.RawData()))
	t.unwritten = append(t.unwritten, b)
	if len(t.unwritten) >= writeBatchBlocks || t.gauge.own.Load() >= minRunBytes || t.node.fetchBuffer.full() {
		return t.write(ctx)
	}
	return nil
}

// receive calls get within the rate limit. The block is nil if no gateway has it. If bitswap is faster, the
// block is its answer to probe, together with errLeaveGateways. An undefined probe stands for any missing block.
func (t *gatewayTransfer) receive(ctx context.Context, probe cid.Cid, get func(context.Context) blocks.Block) (blocks.Block, error) {
	if err := t.waitRateLimit(ctx, 0); err != nil {
		return nil, err
	}
	b, err := t.await(ctx, probe, get)
	if skipped := t.gateways.Skipped(); skipped > 0 {
		t.tokens.Received(skipped)
	}
	if b != nil {
		t.tokens.Received(len(b.RawData()))
	}
	return b, err
}

func (t *gatewayTransfer) await(parent context.Context, probe cid.Cid, get func(context.Context) blocks.Block) (blocks.Block, error) {
	var request sync.WaitGroup
	defer request.Wait()
	ctx, cancel := context.WithTimeout(parent, sourcegateway.Timeout+t.node.config.StallTimeout)
	defer cancel()
	fromGateways := make(chan blocks.Block, 1)
	request.Go(func() { fromGateways <- get(ctx) })
	var fromBitswap <-chan blocks.Block
	for probes := t.probes; ; {
		var err error
		select {
		case b := <-fromGateways:
			if b == nil && ctx.Err() != nil {
				return nil, errLeaveGateways
			}
			return b, nil
		case b := <-fromBitswap:
			if fromBitswap = nil; b != nil {
				t.bitswapWon = true
				return b, errLeaveGateways
			}
		case <-probes:
			probes = nil
			if !probe.Defined() {
				probe, err = t.firstMissing(parent)
			}
			if err == nil {
				fromBitswap, err = t.bitswap().GetBlocks(ctx, []cid.Cid{probe})
			}
		case <-t.writes:
			err = t.write(parent)
		case <-t.outdone:
			err = errNextRound
		}
		if err != nil {
			return nil, err
		}
	}
}

// firstMissing returns a block that the pin still lacks, or errLeaveGateways if there is none.
func (t *gatewayTransfer) firstMissing(ctx context.Context) (cid.Cid, error) {
	if err := t.catchUp(ctx); err != nil {
		return cid.Undef, err
	}
	if len(t.missing) == 0 {
		return cid.Undef, errLeaveGateways
	}
	_, err := t.requestQuota(ctx)
	return t.missing[0], err
}

// catchUp lets the traversal find the blocks of a reread.
func (t *gatewayTransfer) catchUp(ctx context.Context) error {
	if err := t.write(ctx); err != nil {
		return err
	}
	return t.visitPrefetched(ctx)
}

func (t *gatewayTransfer) write(ctx context.Context) error {
	batch := t.unwritten
	if len(batch) == 0 {
		return nil
	}
	t.unwritten, t.denied = nil, false
	defer t.gauge.add(-totalSize(batch))
	if err := t.open.write(ctx, batch); err != nil {
		return err
	}
	t.node.counters.addFetched(batch)
	t.providers.Received()
	t.download.Stored(batch, true)
	for _, b := range batch {
		if err := t.countRepeats(ctx, b.Cid()); err != nil {
			return err
		}
	}
	t.progress(t.totals())
	return nil
}
