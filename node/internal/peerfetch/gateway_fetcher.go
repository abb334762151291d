package peerfetch

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// BitswapHeadStart is how long connected nodes get to send a pin's first missing block before the gateways are
	// asked. Once bitswap has delivered, it may be silent for BitswapPatience.
	BitswapHeadStart = 50 * time.Millisecond
	BitswapPatience  = 2 * time.Second
	// ProbeInterval is how often bitswap is asked for the next block while a gateway delivers. If it is faster,
	// it takes over.
	ProbeInterval = time.Second
)

// GatewayFetcher gets the blocks of one recursive pin from bitswap or the gateways, for a caller that stores
// nothing. It is safe for concurrent use.
type GatewayFetcher struct {
	root        cid.Cid
	bitswap     func() exchange.Fetcher
	members     func(context.Context, []cid.Cid) Finding
	order       *sourcegateway.Order
	probes      <-chan time.Time
	usedBitswap atomic.Bool

	turn   chan struct{} // held while reader is in use
	reader *GatewayReader
}

// NewFetcher returns a fetcher, which must be closed. It calls bitswap whenever it needs the session. Unless a
// gateway is already delivering the pin, it asks one only for blocks that members has denied.
func (g *Gateways) NewFetcher(namespace string, root cid.Cid, bitswap func() exchange.Fetcher,
	members func(context.Context, []cid.Cid) Finding, order *sourcegateway.Order) *GatewayFetcher {
	return &GatewayFetcher{root: root, bitswap: bitswap, members: members, order: order, probes: time.Tick(ProbeInterval),
		turn: make(chan struct{}, 1), reader: g.NewReader(namespace, true)}
}

// Close ends the use of gateways. The contexts of all requests must end too.
func (f *GatewayFetcher) Close() {
	f.turn <- struct{}{}
	f.reader.Release()
}

// Problems is GatewayReader.Problems.
func (f *GatewayFetcher) Problems() string { return f.reader.Problems() }

// GetBlock implements exchange.Fetcher.
func (f *GatewayFetcher) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	found, err := f.GetBlocks(ctx, []cid.Cid{c})
	if err != nil {
		return nil, err
	}
	if b, ok := <-found; ok {
		return b, nil
	}
	return nil, context.Canceled
}

// GetBlocks implements exchange.Fetcher. Like bitswap, it waits for a block that nobody has until ctx ends.
func (f *GatewayFetcher) GetBlocks(ctx context.Context, wanted []cid.Cid) (<-chan blocks.Block, error) {
	if !f.reader.Any() {
		return f.bitswap().GetBlocks(ctx, wanted)
	}
	out := make(chan blocks.Block)
	go func() {
		defer close(out)
		f.fetch(ctx, slices.Clone(wanted), out)
	}()
	return out, nil
}

// fetch starts with the source that delivered last, and adds the other after a delay.
func (f *GatewayFetcher) fetch(ctx context.Context, missing []cid.Cid, out chan<- blocks.Block) {
	var download sync.WaitGroup
	defer download.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	startBitswap, startGateways := time.After(0), time.After(BitswapHeadStart)
	if f.order.Strict() {
		startBitswap, startGateways = f.probes, time.After(0)
	} else if f.usedBitswap.Load() {
		startGateways = time.After(BitswapPatience)
	}
	var fromBitswap <-chan blocks.Block
	fromMembers, fromGateways := make(chan blocks.Block), make(chan blocks.Block)
	for len(missing) > 0 && ctx.Err() == nil {
		var b blocks.Block
		select {
		case <-startBitswap:
			startBitswap = nil
			fromBitswap, _ = f.bitswap().GetBlocks(ctx, slices.Clone(missing)) // after an error, only the gateways remain
		case <-startGateways:
			startGateways = nil
			wanted := slices.Clone(missing)
			download.Go(func() { f.download(ctx, f.denied(ctx, wanted, fromMembers), fromGateways) })
		case b = <-fromMembers:
		case b = <-fromGateways:
			f.order.Delivered(true)
		case b = <-fromBitswap:
			if b == nil {
				fromBitswap = nil
				continue
			}
			f.usedBitswap.Store(true)
			if f.order.Delivered(false); startGateways != nil {
				startGateways = time.After(BitswapPatience)
			}
		case <-ctx.Done():
		}
		if b != nil && slices.Contains(missing, b.Cid()) && send(ctx, out, b) {
			missing = slices.DeleteFunc(missing, b.Cid().Equals)
		}
	}
}

// denied returns the blocks for which the gateways may be asked, and sends those that members have to out.
func (f *GatewayFetcher) denied(ctx context.Context, wanted []cid.Cid, out chan<- blocks.Block) []cid.Cid {
	for len(wanted) > 0 && !f.order.Strict() {
		found := f.members(ctx, slices.Clone(wanted))
		if found.Denied {
			break
		}
		if found.Block == nil || !send(ctx, out, found.Block) {
			return nil
		}
		wanted = slices.DeleteFunc(wanted, found.Block.Cid().Equals)
	}
	return wanted
}

// download asks the gateways until they have sent all blocks or ctx ends.
func (f *GatewayFetcher) download(ctx context.Context, wanted []cid.Cid, out chan<- blocks.Block) {
	for pause := backoff.New(minMissBackoff, maxMissBackoff); len(wanted) > 0; {
		select {
		case f.turn <- struct{}{}:
		case <-ctx.Done():
			return
		}
		queue := slices.Concat(wanted, f.order.Upcoming())
		wanted = slices.DeleteFunc(wanted, func(c cid.Cid) bool {
			queue = queue[1:]
			b := f.reader.Get(ctx, c, func() []cid.Cid { return queue[:min(len(queue), sourcegateway.Lookahead)] })
			if b == nil {
				b = f.reread(ctx, c)
			}
			return b != nil && send(ctx, out, b)
		})
		if <-f.turn; len(wanted) == 0 || !pause.Wait(ctx) {
			return
		}
	}
}

// reread reads the CAR of the entire pin up to a block, if a gateway serves only roots. The CAR stays open.
func (f *GatewayFetcher) reread(ctx context.Context, wanted cid.Cid) blocks.Block {
	walk, err := dag.NewWalk(f.root, -1)
	if err != nil || wanted == f.root || ctx.Err() != nil {
		f.reader.rereads.missed = false
		return nil
	}
	car := f.reader.Reread(0, 0)
	for c, ok := walk.Next(); ok && car != nil; c, ok = walk.Next() {
		b, inline := dag.Identity(c)
		if !inline {
			if car.Passed(c) {
				continue
			}
			b = car.Get(ctx, c, c != wanted)
		}
		if b == nil || c == wanted {
			return b
		}
		if walk.Visit(b) != nil { // the caller's traversal reports that
			return nil
		}
	}
	return nil
}

func send(ctx context.Context, out chan<- blocks.Block, b blocks.Block) bool {
	select {
	case out <- b:
		return true
	case <-ctx.Done():
		return false
	}
}
