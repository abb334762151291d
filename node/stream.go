package node

import (
	"context"
	"iter"
	"sync"
	"sync/atomic"

	"github.com/ipfs/boxo/exchange"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/peerread"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/providers"
)

// Stream returns a reader of a pin's blocks that stores nothing. It reads from the local store, the members, source gateways
// and bitswap, obeys FetchRate, and waits for a missing block until the call's context ends. As for Fetch,
// holders includes the pin's origins. The reader is safe for concurrent use until ctx ends, which it must.
func (n *Node) Stream(ctx context.Context, pin api.Pin, holders []peer.AddrInfo) contract.Reading {
	o, ctx, done, err := n.ops.begin(ctx, "stream "+pin.Cid.String())
	if err != nil {
		return func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error] {
			return func(yield func(blocks.Block, error) bool) { yield(nil, err) }
		}
	}
	search := new(streamSearch)
	search.Search, ctx = o.providers.Start(ctx, pin, func() string { return n.peers.sourceHint(o, holders) })
	needed := make(chan struct{})
	gateways := n.gatewaysFor(ctx, o, pin)
	if pin.Sharding != nil && pin.Sharding.State == api.ShardsSplitting { // it reads whole copies or earlier shards
		gateways = nil
	}
	outside := gateways.NewFetcher(pin.Namespace, pin.Cid.Cid, sync.OnceValue(func() exchange.Fetcher {
		close(needed)
		return peerread.NewBitswapSession(ctx, o.bitswap)
	}), n.askAllMembers, sourcegateway.OrderOf(ctx))
	go func() {
		defer done()
		defer outside.Close()
		defer search.Close()
		n.keepSources(ctx, o, holders, search, needed)
	}()
	remote := peerread.Waiting(n.config.Elsewhere, func() exchange.Fetcher { return outside })
	read := peerread.LocalFirst(func(ctx context.Context, c cid.Cid) (blocks.Block, error) {
		if b, ok := dag.Identity(c); ok {
			return b, nil
		}
		return o.readIfLocal(ctx, c)
	}, n.rateLimited(search.watch(remote), n.isBackground(pin)))
	return func(call context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(yield func(blocks.Block, error) bool) {
			_, call, done, err := n.ops.begin(call, "stream blocks")
			if err != nil {
				yield(nil, err)
				return
			}
			defer done()
			read(call, wanted)(func(b blocks.Block, err error) bool {
				if err != nil {
					err = sourcegateway.Explain(search.Explain(err), outside.Problems())
				}
				return yield(b, err)
			})
		}
	}
}

// keepSources keeps bitswap connected to the holders and providers, from when needed is closed until ctx ends.
func (n *Node) keepSources(ctx context.Context, o *openNode, holders []peer.AddrInfo, search *streamSearch, needed <-chan struct{}) {
	select {
	case <-needed:
	case <-ctx.Done():
		return
	}
	defer n.peers.dialOrigins(ctx, o, holders, needed)()
	for {
		n.peers.connect(ctx, o, holders)
		if !backoff.Sleep(ctx, n.config.StallTimeout) {
			return
		}
		o.bitswapPeers.restore(append(idsOf(holders), search.Reached()...))
		search.repeatIfStalled()
	}
}

// streamSearch is the search for providers of a stream, whose bitswap session is never restarted.
type streamSearch struct {
	*providers.Search
	waiting  atomic.Int32 // reads of blocks that are not local
	received atomic.Bool  // such a block has arrived since the last call of repeatIfStalled
}

// watch tells the search of the reads from source.
func (s *streamSearch) watch(source contract.Reading) contract.Reading {
	return func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(yield func(blocks.Block, error) bool) {
			s.waiting.Add(1)
			defer s.waiting.Add(-1)
			source(ctx, wanted)(func(b blocks.Block, err error) bool {
				if err == nil {
					s.received.Store(true)
					s.Received()
				}
				return yield(b, err)
			})
		}
	}
}

func (s *streamSearch) repeatIfStalled() {
	if !s.received.Swap(false) && s.waiting.Load() > 0 {
		s.Repeat()
	}
}

// rateLimited counts the blocks of source as fetched, and applies FetchRate.
func (n *Node) rateLimited(source contract.Reading, background bool) contract.Reading {
	return func(ctx context.Context, wanted []cid.Cid) iter.Seq2[blocks.Block, error] {
		return func(yield func(blocks.Block, error) bool) {
			tokens := n.limiter.NewReservation(background)
			defer tokens.Close()
			for rest := wanted; len(rest) > 0; {
				batch := rest[:tokens.BatchSize(len(rest), 0)]
				rest = rest[len(batch):]
				for b, err := range source(ctx, batch) {
					if err == nil {
						tokens.Received(len(b.RawData()))
						n.counters.addFetched([]blocks.Block{b})
					}
					if !yield(b, err) || err != nil {
						return
					}
				}
				if err := tokens.Wait(ctx, 0, func() {}); err != nil {
					yield(nil, err)
					return
				}
			}
		}
	}
}
