package simnode

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ipfs/boxo/bitswap/client/traceability"
	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	latency     = time.Millisecond // of a round of requests
	rebroadcast = 30 * time.Second // how often wants are repeated without a reason
)

// Bitswap returns an exchange that asks all connected nodes for a block, and waits until one has it.
func (h *Host) Bitswap() nodeseam.Bitswap { return bitswap{h} }

type bitswap struct{ h *Host }

// request is a running call of GetBlocks. Swarm.mu guards wants.
type request struct {
	wants map[cid.Cid]blocks.Block // the block is nil unless the own node has stored it meanwhile
	wake  chan struct{}            // capacity 1
}

func (r *request) signal() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

func (b bitswap) NewSession(context.Context) exchange.Fetcher { return b }
func (b bitswap) Close() error                                { return nil }

func (b bitswap) GetBlock(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	arrivals, err := b.GetBlocks(ctx, []cid.Cid{c})
	if err != nil {
		return nil, err
	}
	if block, ok := <-arrivals; ok {
		return block, nil
	}
	return nil, ctx.Err()
}

func (b bitswap) GetBlocks(ctx context.Context, cids []cid.Cid) (<-chan blocks.Block, error) {
	r := &request{wants: map[cid.Cid]blocks.Block{}, wake: make(chan struct{}, 1)}
	for _, c := range cids {
		r.wants[c] = nil
	}
	out := make(chan blocks.Block, len(r.wants))
	b.locked(func() { b.h.requests[r] = true })
	go func(missing []cid.Cid) {
		defer close(out)
		defer b.locked(func() { delete(b.h.requests, r) })
		for backoff.Sleep(ctx, latency) {
			if missing = slices.DeleteFunc(missing, func(c cid.Cid) bool { return b.deliver(ctx, r, c, out) }); len(missing) == 0 {
				return
			}
			select {
			case <-r.wake:
			case <-time.After(rebroadcast):
			case <-ctx.Done():
			}
		}
	}(slices.Clone(cids))
	return out, nil
}

// deliver sends a block to out if a node has it, and reports whether it is no longer wanted.
func (b bitswap) deliver(ctx context.Context, r *request, c cid.Cid, out chan<- blocks.Block) bool {
	var block blocks.Block
	var wanted bool
	if b.locked(func() { block, wanted = r.wants[c] }); !wanted {
		return true
	}
	for _, other := range b.h.connections() {
		if block != nil {
			break
		}
		if sent, err := other.remote.node.Serve(ctx, b.h.id, c); err == nil && matches(c, sent) && b.receive(ctx, other.remote.id, sent) {
			block = traceability.Block{Block: sent, From: other.remote.id}
		}
	}
	if block != nil {
		b.locked(func() { delete(r.wants, c) })
		out <- block
	}
	return block != nil
}

// receive waits for a block to arrive, and reports whether ctx has lasted.
func (b bitswap) receive(ctx context.Context, from peer.ID, block blocks.Block) bool {
	if b.h.swarm.BlockTime == nil {
		return true
	}
	delay := b.h.swarm.BlockTime(from, b.h.id, len(block.RawData()))
	return delay == 0 || backoff.Sleep(ctx, delay)
}

// matches hashes a received block, as bitswap does. A relay passes blocks on without verifying them.
func matches(c cid.Cid, block blocks.Block) bool {
	sum, err := c.Prefix().Sum(block.RawData())
	return err == nil && sum == c
}

func (b bitswap) NotifyNewBlocks(ctx context.Context, stored ...blocks.Block) error {
	b.locked(func() { b.h.offer(stored, true) })
	return b.h.Remind(ctx, stored...)
}

// Remind wakes the requests of the connected nodes for blocks, without using their content.
func (h *Host) Remind(_ context.Context, available ...blocks.Block) error {
	h.swarm.mu.Lock()
	defer h.swarm.mu.Unlock()
	for _, c := range h.conns {
		c.remote.offer(available, false)
	}
	return nil
}

// offer wakes the requests for blocks that this node, if own is set, or a connected one has stored. The
// caller holds Swarm.mu.
func (h *Host) offer(stored []blocks.Block, own bool) {
	for r := range h.requests {
		for _, block := range stored {
			if _, wanted := r.wants[block.Cid()]; !wanted {
				continue
			}
			if r.signal(); own {
				r.wants[block.Cid()] = block
			}
		}
	}
}

func (b bitswap) GetWantlist() (wants []cid.Cid) {
	b.locked(func() {
		for r := range b.h.requests {
			wants = slices.AppendSeq(wants, maps.Keys(r.wants))
		}
	})
	return wants
}

func (b bitswap) locked(do func()) {
	b.h.swarm.mu.Lock()
	defer b.h.swarm.mu.Unlock()
	do()
}
