package adder

import (
	"context"
	"sync/atomic"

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
)

// offer is a batch in the queue of a target.
type offer struct {
	blocks  []api.Block
	last    bool
	lacking <-chan []api.Block // if not nil, receives those of the blocks that must be sent
	written chan struct{}      // if not nil, is closed once the peer has written this batch
}

// asker finds out which blocks a destination lacks. It asks when a batch enters the queue, so that the
// answer arrives while earlier batches are sent.
type asker struct {
	peer   reuse.Peer
	leased chan struct{} // closed once the peer holds the lease that protects the blocks it reports
	lease  *writeowner.Remote

	batches, asked int64        // the numbers of the last batch, and of the last one asked about
	found          atomic.Int64 // the number of the last batch of which the peer had a block
	failed         atomic.Bool  // as with a peer of an earlier release; all blocks are sent from then on
}

// offer returns the queue entry for a batch. An add of less than one full batch asks nothing, which
// saves it two round trips. A nil asker never asks.
func (a *asker) offer(ctx context.Context, batch []api.Block, full bool) offer {
	if a == nil || a.failed.Load() || len(batch) == 0 || !full && a.batches == 0 {
		return offer{blocks: batch}
	}
	a.batches++
	if a.batches-a.asked <= min((a.batches-a.found.Load())/unaskedShare, maxUnasked) {
		return offer{blocks: batch}
	}
	a.asked = a.batches
	lacking, number := make(chan []api.Block, 1), a.batches
	go func() { lacking <- a.ask(ctx, batch, number) }()
	return offer{lacking: lacking}
}

func (a *asker) ask(ctx context.Context, batch []api.Block, number int64) (lacking []api.Block) {
	select {
	case <-a.leased:
	case <-ctx.Done():
		return batch
	}
	cids := make([]api.Cid, len(batch))
	for i, block := range batch {
		cids[i] = block.Cid
	}
	kept, err := a.peer.Keep(ctx, a.lease.ID(), cids)
	if err != nil || len(kept) != len(batch) {
		a.failed.Store(true)
		return batch
	}
	for i, block := range batch {
		if !kept[i] {
			lacking = append(lacking, block)
		}
	}
	for last := a.found.Load(); len(lacking) < len(batch) && last < number; last = a.found.Load() { // answers come in any order
		a.found.CompareAndSwap(last, number)
	}
	return lacking
}

// deliver sends the destination what it lacks of an offer.
func (t *target) deliver(ctx context.Context, destination Destination, o offer) error {
	if o.lacking != nil {
		select {
		case <-t.asker.leased:
		default:
			if err := drain(ctx, destination, nil, t.asker.leased); err != nil {
				return err
			}
		}
		select {
		case o.blocks = <-o.lacking:
		case <-ctx.Done():
			return context.Cause(ctx)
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
