package adder

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

const (
	// In a run of new content, an add asks about fewer and fewer batches: it leaves out one for each
	// unaskedShare batches of the run, and at most maxUnasked in a row.
	unaskedShare = 8
	maxUnasked   = 15
	// After this many answers in a row without a known block, an add does not wait for the answers of a distant peer.
	// They can queue behind the blocks, and would then arrive only when the link is idle.
	freshAnswers = 4
	// headBytes is how much of its first batch an add sends to a distant peer without asking. That keeps a connection
	// in slow start busy until the first answer.
	headBytes = 257 << 10 // a chunk of 256 KiB with its framing
)

// offer is a batch in the queue of a target.
type offer struct {
	head    []api.Block // sent before the peer has named its lease
	blocks  []api.Block
	last    bool
	lacking <-chan []api.Block // if not nil, receives those of the blocks that must be sent
	written chan struct{}      // if not nil, is closed once the peer has written this batch
	stored  chan struct{}      // like written, but the target does not wait for it; see relay
}

// asker finds out which blocks a destination lacks. It asks when a batch enters the queue, so that the
// answer arrives while earlier batches are sent.
type asker struct {
	peer   reuse.Peer
	leased chan struct{} // closed once the peer holds the lease that protects the blocks it reports
	lease  *writeowner.Remote
	relay  *relay // nil unless the peer takes its blocks from another destination

	distant bool
	opened  bool // the stream has asked for the lease; only the target's goroutine uses the field

	batches, asked int64        // the numbers of the last batch, and of the last one asked about
	found          atomic.Int64 // the number of the last batch of which the peer had a block
	fresh          atomic.Int64 // answers in a row by which it had none
	failed         atomic.Bool  // as with a peer of an earlier release; all blocks are sent from then on
}

// offer returns the queue entry for a batch. An add of less than one full batch asks nothing, which
// saves it two round trips. A nil asker never asks.
func (a *asker) offer(ctx context.Context, batch []api.Block, full bool) offer {
	if a == nil || a.failed.Load() || len(batch) == 0 || !full && a.batches == 0 {
		return offer{blocks: batch}
	}
	a.batches++
	if a.relay.works() {
		lacking, number, stored := make(chan []api.Block, 1), a.batches, a.relay.source.stored
		go func() { lacking <- a.copy(ctx, batch, number, stored) }()
		return offer{lacking: lacking}
	}
	if a.batches-a.asked <= min((a.batches-a.found.Load())/unaskedShare, maxUnasked) {
		return offer{blocks: batch}
	}
	a.asked = a.batches
	var head []api.Block
	ask := a.ask
	if a.distant && a.batches == 1 {
		head, batch = splitHead(batch)
		ask = a.askFirst
	}
	lacking, number := make(chan []api.Block, 1), a.batches
	go func() { lacking <- ask(ctx, batch, number) }()
	if a.distant {
		return offer{head: head, blocks: batch, lacking: lacking}
	}
	return offer{lacking: lacking}
}

// splitHead returns the first blocks of a batch, up to headBytes, and at least one other.
func splitHead(batch []api.Block) (head, rest []api.Block) {
	n := 0
	for size := len(batch[0].Data); n < len(batch)-1 && size <= headBytes; size += len(batch[n].Data) {
		n++
	}
	return batch[:n], batch[n:]
}

// askFirst is ask for the batch that opens the stream. Only blocks that are skipped need the lease, so it finds out
// whether there are any while the peer names that.
func (a *asker) askFirst(ctx context.Context, batch []api.Block, number int64) (lacking []api.Block) {
	if has, err := a.peer.Has(ctx, cidsOf(batch)); err != nil || slices.Contains(has, true) {
		return a.ask(ctx, batch, number)
	}
	a.fresh.Add(1)
	return batch
}

func (a *asker) ask(ctx context.Context, batch []api.Block, number int64) (lacking []api.Block) {
	select {
	case <-a.leased:
	case <-ctx.Done():
		return batch
	}
	kept, err := a.peer.Keep(ctx, a.lease.ID(), cidsOf(batch))
	if err != nil || len(kept) != len(batch) {
		a.failed.Store(true)
		return batch
	}
	if lacking = without(batch, kept); len(lacking) < len(batch) {
		a.fresh.Store(0)
	} else {
		a.fresh.Add(1)
	}
	for last := a.found.Load(); len(lacking) < len(batch) && last < number; last = a.found.Load() { // answers come in any order
		a.found.CompareAndSwap(last, number)
	}
	return lacking
}

// await returns the blocks of an offer that must be sent.
func (a *asker) await(ctx context.Context, o offer) ([]api.Block, error) {
	if o.blocks != nil && len(o.lacking) == 0 && a.fresh.Load() >= freshAnswers {
		return o.blocks, nil
	}
	if a.relay != nil {
		defer time.AfterFunc(a.relay.patience, a.relay.ended.raise).Stop()
	}
	select {
	case batch := <-o.lacking:
		return batch, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func cidsOf(batch []api.Block) []api.Cid {
	cids := make([]api.Cid, len(batch))
	for i, block := range batch {
		cids[i] = block.Cid
	}
	return cids
}

func without(batch []api.Block, kept []bool) (lacking []api.Block) {
	for i, block := range batch {
		if !kept[i] {
			lacking = append(lacking, block)
		}
	}
	return lacking
}

// deliver sends the destination what it lacks of an offer.
func (t *target) deliver(ctx context.Context, destination Destination, o offer) (err error) {
	defer func() {
		if o.stored != nil && err == nil {
			t.lease.Notify(o.stored)
		}
	}()
	if o.lacking != nil {
		if err := t.asker.open(ctx, destination, o.head); err != nil {
			return err
		}
		if o.blocks, err = t.asker.await(ctx, o); err != nil {
			return err
		}
	}
	if o.written != nil {
		return drain(ctx, destination, o.blocks, o.written)
	}
	if f, ok := destination.(optional.Finisher); ok && o.last {
		return f.PutLast(o.blocks)
	}
	return destination.Put(ctx, o.blocks)
}

// open has the peer name its lease, and sends head meanwhile. Later calls do nothing.
func (a *asker) open(ctx context.Context, destination Destination, head []api.Block) error {
	if a.opened {
		return nil
	}
	if a.opened = true; len(head) == 0 {
		return drain(ctx, destination, nil, a.leased)
	}
	if err := destination.Put(ctx, nil); err != nil {
		return err
	}
	a.lease.Notify(a.leased)
	return destination.Put(ctx, head)
}

// drain sends a batch, and closes written once the peer has acknowledged it.
func drain(ctx context.Context, destination Destination, batch []api.Block, written chan<- struct{}) error {
	err := destination.Put(ctx, batch)
	if d, ok := destination.(optional.Drainer); ok && err == nil {
		err = d.Drain()
	}
	if err == nil {
		close(written)
	}
	return err
}
