package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/dag"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// askAgain is after how long the members are asked again for what comes over bitswap.
const askAgain = time.Minute

// round gets what members of the cluster have, and the rest over bitswap. It is errRound when
// there is to be another one.
func (f *fetch) round(ctx context.Context, first bool) error {
	if !f.atRoot() || !first { // for the root they were asked a moment ago
		if err := f.borrow(ctx); err != nil || len(f.missing) == 0 {
			return err
		}
	}
	sessionCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	var again <-chan time.Time
	if f.node.members != nil {
		timer := time.NewTimer(askAgain)
		defer timer.Stop()
		again = timer.C
	}
	return f.session(ctx, f.opened.core.Bitswap.NewSession(sessionCtx), nil, again)
}

// borrow gets what members have, and leaves missing what they have not.
func (f *fetch) borrow(ctx context.Context) error {
	from := f.node.members.Source
	if f.stalled {
		from = f.node.members.LastResort
	}
	source := from(idsOf(f.holders), f.node.known())
	if source == nil {
		return nil
	}
	err := f.session(ctx, source, make(chan []cid.Cid), nil)
	f.missing, f.lacking = append(f.missing, f.lacking...), nil
	if errors.Is(err, errStalled) {
		return nil
	}
	return err
}

// session asks for what is missing, and for what it leads to, until nothing is
// missing (nil) or no block came for StallTimeout (errStalled; missing then
// holds what was not got). It ends, too, when much is lacking of what rest tells; and with
// errRound when again says so, or the fetch has to wait for its turn.
func (f *fetch) session(parent context.Context, source fetcher, rest chan []cid.Cid, again <-chan time.Time) error {
	ctx, cancel := context.WithCancel(parent)
	arrivals := make(chan blocks.Block, arrivalBuffer)
	defer f.held.end()
	feeders := newFeeders(source, arrivals, rest, f.held)
	defer feeders.wait()
	defer cancel()
	defer f.requeue()
	stall := time.NewTimer(f.node.config.StallTimeout)
	defer stall.Stop()
	for {
		if f.more != nil && !f.atRoot() && len(f.missing) > 0 {
			return errRound
		}
		if len(f.missing) > 0 && (len(f.pending) == 0 || len(f.missing) >= fetchWindow/8) {
			if err := f.ask(ctx, feeders); err != nil {
				return err
			}
			stall.Reset(f.node.config.StallTimeout) // it may have waited for its turn
		}
		if len(f.pending) == 0 || len(f.lacking) > fetchWindow {
			return nil
		}
		select {
		case b := <-arrivals:
			if err := f.store(ctx, gather(b, arrivals)); err != nil {
				return err
			}
			stall.Reset(f.node.config.StallTimeout)
		case lacking := <-rest:
			f.lack(lacking)
		case <-stall.C:
			return errStalled
		case <-again:
			return errRound
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// pay waits until so many blocks may be asked for.
func (f *fetch) pay(ctx context.Context, blocks int) error {
	had, size := f.walk.Progress()
	return f.purse.Pay(ctx, blocks, func() { f.progress(had, size) })
}

// lack takes note of what was asked for and is not to be had that way.
func (f *fetch) lack(rest []cid.Cid) {
	for _, c := range rest {
		if _, asked := f.pending[dag.Key(c)]; asked {
			delete(f.pending, dag.Key(c))
			f.lacking = append(f.lacking, c)
		}
	}
}

// requeue makes what was asked for and did not come missing again.
func (f *fetch) requeue() {
	for k, c := range f.pending {
		f.missing = append(f.missing, c)
		delete(f.pending, k)
	}
}

// gather takes what else has arrived, up to one batch.
func gather(first blocks.Block, arrivals <-chan blocks.Block) []blocks.Block {
	batch, size := []blocks.Block{first}, len(first.RawData())
	for len(batch) < storeBlocks && size < storeBytes {
		select {
		case b := <-arrivals:
			batch, size = append(batch, b), size+len(b.RawData())
		default:
			return batch
		}
	}
	return batch
}

// store writes arrived blocks and goes on from them.
func (f *fetch) store(ctx context.Context, batch []blocks.Block) error {
	size, wanted := sizeOf(batch), batch[:0]
	for _, b := range batch {
		c, ok := f.pending[dag.Key(b.Cid())]
		if !ok {
			continue
		}
		delete(f.pending, dag.Key(c))
		// The want's own CID decides how the block is decoded.
		b, err := blocks.NewBlockWithCid(b.RawData(), c)
		if err != nil {
			return fmt.Errorf("block %s: %w", c, err)
		}
		wanted = append(wanted, b)
		f.purse.Came(len(b.RawData()))
	}
	err := f.opened.write(ctx, wanted)
	f.held.add(-size)
	if err != nil {
		// They are not in the store: requeue would forget them.
		for _, b := range wanted {
			f.missing = append(f.missing, b.Cid())
		}
		return err
	}
	f.node.counters.fetch(wanted)
	for _, b := range wanted {
		if err := f.walk.Visit(b); err != nil {
			return err
		}
		if err := f.countRepeats(ctx, b.Cid()); err != nil {
			return err
		}
	}
	f.progress(f.walk.Progress())
	return f.advance(ctx)
}

// repeat notes a further link to a block that is asked for already. A raw leaf counts for each,
// as it does where it was here before: all holders are to agree on the size of a pin.
func (f *fetch) repeat(c cid.Cid) {
	if c.Type() == cid.Raw {
		f.repeats[dag.Key(c)]++
	}
}

// countRepeats counts these links once the block is here.
func (f *fetch) countRepeats(ctx context.Context, c cid.Cid) error {
	times := f.repeats[dag.Key(c)]
	if times == 0 {
		return nil
	}
	delete(f.repeats, dag.Key(c))
	size, err := f.opened.store.GetSize(ctx, blockrepo.Key(c))
	if err != nil {
		return fmt.Errorf("look for block %s: %w", c, err)
	}
	leaf := cid.NewCidV1(cid.Raw, c.Hash())
	for range times {
		f.walk.Leaf(leaf, size)
	}
	return nil
}

// room is how many blocks more may be asked for of one pin, and refuses what has too many
// bytes. What is here counts as well, so that it is not fetched in vain by another attempt;
// but nothing is refused that is here as a whole, as what was added.
func (f *fetch) room() (int, error) {
	if f.most == 0 {
		return fetchWindow, nil
	}
	_, size := f.walk.Progress()
	if size >= f.most {
		if f.most == f.own {
			return 0, f.tooLarge()
		}
		return 0, api.Errorf(api.CodeTooLarge, "it has more than the %s that this peer fetches for one pin (pins.max_size)", api.Bytes(f.most))
	}
	const usual = 256 << 10 // what importers cut files into
	return max(int(min((f.most-size)/usual, fetchWindow))+1-len(f.pending), 0), nil
}

// fits refuses a pin that has more bytes than it may have by itself. All peers agree on that,
// so it does not matter how much of it is here.
func (f *fetch) fits() error {
	if _, size := f.walk.Progress(); f.own > 0 && size > f.own {
		return f.tooLarge()
	}
	return nil
}

func (f *fetch) tooLarge() error {
	return api.Errorf(api.CodeTooLarge, "it has more than the %s that it may have (max-size)", api.Bytes(f.own))
}

// ask requests the missing blocks, as many as the budget allows at a time. One that is
// pending already, under another CID, stays missing until that has come.
func (f *fetch) ask(ctx context.Context, feeders *feeders) error {
	room, err := f.room()
	if err != nil {
		return err
	}
	some := min(f.purse.Some(len(f.missing), len(f.pending)), room)
	if err := f.pay(ctx, some); err != nil {
		return err
	}
	var cids, later []cid.Cid
	for i, c := range f.missing {
		one, asked := f.pending[dag.Key(c)]
		if asked && one.Equals(c) { // the walk has found another way to it meanwhile
			f.repeat(c)
			continue
		}
		if asked || i >= some {
			later = append(later, c)
			continue
		}
		f.pending[dag.Key(c)] = c
		cids = append(cids, c)
	}
	f.missing = later
	if len(cids) == 0 {
		return nil
	}
	return feeders.ask(ctx, cids)
}
