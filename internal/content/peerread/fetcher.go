package peerread

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/node/contract"
)

const (
	// After the members fail to supply a block, a read uses only bitswap for minBackoff, which doubles
	// up to maxBackoff. Outside content would otherwise cost a request to every member per block.
	minBackoff = time.Second
	maxBackoff = 16 * time.Second
	// headStart is how long bitswap waits for the members to find a block. Their search ends only when
	// all have answered, so one silent member would otherwise delay all outside content.
	headStart = 1500 * time.Millisecond
)

// read is the state that boxo's fetches for one request share.
type read struct {
	*Reader
	transient bool // the members' blocks are not stored

	mu       sync.Mutex
	supplied bool // the members' last attempt was complete
	backoff  time.Duration
	retryAt  time.Time // when to ask the members again
	lost     error     // see Lost
}

func newRead(source contract.Reading, transient bool) *read {
	return &read{Reader: New(Options{NewSession: func() contract.Reading { return source }}), transient: transient}
}

func (r *read) untilRetry() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Until(r.retryAt)
}

// afterHeadStart returns a channel that fires when bitswap is to join an attempt that starts now. It is
// nil while the members supply the read, because a slow link is no reason to store blocks.
func (r *read) afterHeadStart() <-chan time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.supplied {
		return nil
	}
	return time.After(headStart)
}

// recordAttempt updates the backoff. Concurrent failures count once.
func (r *read) recordAttempt(complete bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.supplied = complete; complete {
		r.backoff, r.retryAt = 0, time.Time{}
	} else if time.Until(r.retryAt) <= 0 {
		r.backoff = min(max(2*r.backoff, minBackoff), maxBackoff)
		r.retryAt = time.Now().Add(r.backoff)
	}
}

// fetcher is an exchange.Fetcher. Like bitswap, it waits for a block that nobody has until its
// context ends, but see lostGrace.
type fetcher struct {
	*read
	bitswap func() exchange.Fetcher
	damaged func(cid.Cid) bool
}

func (f fetcher) GetBlock(ctx context.Context, id cid.Cid) (blocks.Block, error) {
	return f.getBlock(ctx, id, f.fetch)
}

func (f fetcher) GetBlocks(ctx context.Context, ids []cid.Cid) (<-chan blocks.Block, error) {
	return stream(ctx, ids, f.fetch), nil
}

// fetchFunc calls deliver once for each block that it finds.
type fetchFunc func(ctx context.Context, ids []cid.Cid, deliver func(blocks.Block)) error

// getBlock fetches one block, and caches it if it is not stored.
func (r *read) getBlock(ctx context.Context, id cid.Cid, fetch fetchFunc) (blocks.Block, error) {
	found := r.cached(id)
	if found != nil {
		return found, nil
	}
	err := fetch(ctx, []cid.Cid{id}, func(b blocks.Block) { found = b })
	if _, transient := found.(transientBlock); transient {
		r.remember(found)
	}
	switch {
	case found != nil:
		return found, nil
	case err != nil:
		return nil, err
	}
	return nil, ipld.ErrNotFound{Cid: id}
}

// stream runs fetch in the background. Closing the channel early is the only way to fail.
func stream(ctx context.Context, ids []cid.Cid, fetch fetchFunc) <-chan blocks.Block {
	out := make(chan blocks.Block)
	go func() {
		defer close(out)
		_ = fetch(ctx, ids, func(b blocks.Block) {
			select {
			case out <- b:
			case <-ctx.Done():
			}
		})
	}()
	return out
}

// fetch calls deliver once for each block. While it waits for bitswap it keeps asking the members,
// because a holder may return, and its IPFS node need not be connected to this one.
func (f fetcher) fetch(ctx context.Context, ids []cid.Cid, deliver func(blocks.Block)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	missing := slices.Clone(ids)
	receive := func(b blocks.Block) {
		if slices.Contains(missing, b.Cid()) && ctx.Err() == nil {
			missing = slices.DeleteFunc(missing, b.Cid().Equals)
			deliver(b)
		}
	}
	var inside, outside <-chan blocks.Block // inside is nil between attempts
	var late <-chan time.Time
	var lost loss
	var failure error // valid once inside is closed
	for overdue := false; ctx.Err() == nil && (len(missing) > 0 || inside != nil); {
		if inside == nil && f.untilRetry() <= 0 {
			inside, late = stream(ctx, slices.Clone(missing), f.askMembers(&failure)), f.afterHeadStart()
		}
		if outside == nil && (inside == nil || overdue) {
			var err error
			if outside, err = f.bitswap().GetBlocks(ctx, slices.Clone(missing)); err != nil {
				return err
			}
		}
		var retry <-chan time.Time
		if inside == nil {
			retry = time.After(f.untilRetry())
		}
		select {
		case b, open := <-inside:
			if late = nil; open {
				receive(b)
			} else if inside = nil; ctx.Err() == nil {
				f.recordAttempt(len(missing) == 0)
				lost.note(failure)
			}
		case b, open := <-outside:
			if !open {
				return ctx.Err()
			}
			lost.note(nil)
			if receive(b); len(missing) == 0 && inside != nil {
				f.recordAttempt(false)
				return nil
			}
		case <-lost.expired:
			return f.giveUp(lost.err)
		case <-late:
			overdue = true
		case <-retry:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// askMembers returns a function that makes one attempt. In a read that stores nothing, it sets failure to the result.
func (f fetcher) askMembers(failure *error) fetchFunc {
	return func(ctx context.Context, ids []cid.Cid, deliver func(blocks.Block)) error {
		_, err := f.ask(ctx, ids, func(b blocks.Block) {
			if f.transient && f.damaged(b.Cid()) {
				b = repairBlock{b}
			} else if f.transient {
				b = transientBlock{b}
			}
			deliver(b)
		})
		if f.transient {
			*failure = err
		}
		return err
	}
}
