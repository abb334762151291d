package decode

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxRequest limits the blocks in one request to a peer.
const maxRequest = 1024

type blockKey struct {
	shard api.Cid
	hash  string
}

// arrival is a block that has been requested. Its fields are valid once done is closed.
type arrival struct {
	done      chan struct{}
	block     blocks.Block // nil after a failure
	abandoned bool         // the read that requested it has ended
}

func (a *arrival) ended() bool {
	select {
	case <-a.done:
		return true
	default:
		return false
	}
}

// usable reports whether the block has arrived or still may. a may be nil.
func (a *arrival) usable() bool { return a != nil && (!a.ended() || a.block != nil) }

// transfer requests stored blocks of one stripe, a window at a time. It is not safe for concurrent use.
type transfer struct {
	*Stripe
	// interactive transfers share blocks with one another, and do not wait for slow peers.
	interactive bool

	sources  [][]peer.ID // by position
	strays   [][]peer.ID // by position: peers that have some blocks without being holders
	slow     []bool      // by position
	rank     []int       // by position: of equally available shards, the lower is read
	arrivals map[blockKey]*arrival
	previous map[blockKey]*arrival // of the last window, whose blocks may reach into this one
	requests sync.WaitGroup

	receivedBlocks, receivedBytes atomic.Uint64 // from other peers
}

func (s *Stripe) newTransfer(interactive bool) *transfer {
	width := len(s.shards)
	return &transfer{Stripe: s, interactive: interactive,
		sources: make([][]peer.ID, width), strays: make([][]peer.ID, width), slow: make([]bool, width), rank: make([]int, width)}
}

// beginWindow returns the context for the requests of a window, and a function that ends them.
func (t *transfer) beginWindow(ctx context.Context) (context.Context, func()) {
	var maxAge time.Duration
	if t.interactive {
		maxAge = holdersAge
	}
	for position, holders := range t.liveHolders(maxAge) {
		t.sources[position] = slices.Concat(t.strays[position], holders)
	}
	t.noteSlow()
	t.rankShards()
	t.previous, t.arrivals = t.arrivals, map[blockKey]*arrival{}
	ctx, cancel := context.WithCancel(ctx)
	return ctx, func() {
		cancel()
		t.requests.Wait()
		t.previous = nil
	}
}

func (t *transfer) noteSlow() {
	for position, sources := range t.sources {
		t.slow[position] = slices.ContainsFunc(sources, t.decoder.avoids)
	}
}

// rankShards prefers the shards of nearer peers. A read prefers data shards wherever they are, because it is
// likely to need their blocks anyway.
func (t *transfer) rankShards() {
	groups := t.decoder.order(slices.Concat(t.sources...))
	for position, sources := range t.sources {
		t.rank[position] = 0
		if len(sources) > 0 && (!t.interactive || position >= t.data) {
			t.rank[position] = slices.IndexFunc(groups, func(group []peer.ID) bool { return slices.Contains(group, sources[0]) })
		}
	}
}

func (t *transfer) key(r ref) blockKey { return blockKey{t.of.Shards[r.position], string(t.hash(r))} }

// arrival returns nil if a block is yet to be requested.
func (t *transfer) arrival(r ref) *arrival {
	key := t.key(r)
	if a := t.arrivals[key]; a != nil && (!a.ended() || !a.abandoned) {
		return a
	}
	a := t.previous[key]
	if !a.usable() && t.interactive {
		a = t.decoder.blocks.get(key)
	}
	if key.hash[0] == multihash.IDENTITY { // no store keeps such a block
		a = &arrival{done: make(chan struct{})}
		a.block, _ = dag.Identity(t.cid(r))
		close(a.done)
	}
	if !a.usable() {
		return nil
	}
	t.arrivals[key] = a
	return a
}

// request starts one request for each shard, for those of the blocks that need one.
func (t *transfer) request(ctx context.Context, refs []ref) {
	t.decoder.requesting.Lock()
	defer t.decoder.requesting.Unlock()
	batches := make([]batch, len(t.shards))
	for _, r := range refs {
		if t.arrival(r) != nil {
			continue
		}
		a, key := &arrival{done: make(chan struct{})}, t.key(r)
		if t.arrivals[key] = a; t.interactive {
			from, to := t.span(r)
			t.decoder.blocks.put(key, a, int(to-from))
		}
		batches[r.position].add(t.cid(r), a)
	}
	for position, b := range batches {
		if sources := t.sources[position]; len(b.order) > 0 {
			t.requests.Go(func() { t.fetch(ctx, b, sources) })
		}
	}
}

// batch is blocks of one shard.
type batch struct {
	order   []cid.Cid
	pending map[cid.Cid]*arrival
}

func (b *batch) add(c cid.Cid, a *arrival) {
	if b.pending == nil {
		b.pending = map[cid.Cid]*arrival{}
	}
	b.order, b.pending[c] = append(b.order, c), a
}

// fetch ends every arrival of a batch.
func (t *transfer) fetch(ctx context.Context, b batch, sources []peer.ID) {
	for _, source := range sources {
		b.order = slices.DeleteFunc(b.order, func(c cid.Cid) bool { return b.pending[c] == nil })
		for wanted := range slices.Chunk(b.order, maxRequest) {
			if err := t.fetchFrom(ctx, source, wanted, b.pending); err != nil {
				if ctx.Err() == nil {
					t.decoder.deps.Health.Failed(source, sickness.Blocks)
				}
				break
			}
		}
	}
	for _, a := range b.pending {
		a.abandoned = ctx.Err() != nil
		close(a.done)
	}
}

func (t *transfer) fetchFrom(ctx context.Context, source peer.ID, wanted []cid.Cid, pending map[cid.Cid]*arrival) error {
	health, latency := t.decoder.deps.Health, &t.decoder.latency
	last, remote := time.Now(), source != t.decoder.deps.Self
	silence := time.AfterFunc(latency.patience(), func() {
		if t.interactive && remote {
			health.Failed(source, sickness.Blocks)
		}
	})
	defer silence.Stop()
	var final *arrival // ends after the reply does, since the end of the window would reset the stream
	defer func() {
		if final != nil {
			close(final.done)
		}
	}()
	for block, err := range t.decoder.from(ctx, source, wanted) {
		if err != nil {
			return err
		}
		if remote {
			health.Answered(source, sickness.Blocks)
			latency.delivered(time.Since(last))
			last = time.Now()
			silence.Reset(latency.patience())
			t.receivedBlocks.Add(1)
			t.receivedBytes.Add(uint64(len(block.RawData())))
		}
		a := pending[block.Cid()]
		delete(pending, block.Cid())
		if a.block = block; len(pending) == 0 {
			final = a
		} else {
			close(a.done)
		}
	}
	return nil
}

// piece returns a range of a shard, padded with zeros. The blocks in it must have arrived.
func (t *transfer) piece(position int, from, to int64) (piece []byte, _ error) {
	for _, r := range t.overlapping(position, from, to) {
		start, end := t.span(r)
		data := t.arrival(r).block.RawData()
		switch {
		case int64(len(data)) != end-start:
			return nil, api.Errorf(api.CodeInternal, "shard %s lists a wrong size for block %s: %w", t.of.Shards[position], t.cid(r), ErrParity)
		case start <= from && to <= end:
			return data[from-start : to-start], nil
		case piece == nil:
			piece = make([]byte, to-from)
		}
		copy(piece[max(0, start-from):], data[max(0, from-start):])
	}
	if piece == nil {
		piece = make([]byte, to-from)
	}
	return piece, nil
}

// overlapping returns the blocks of a shard that have bytes in a range.
func (s *Stripe) overlapping(position int, from, to int64) (refs []ref) {
	shard := s.shards[position]
	for i := shard.at(from); i < len(shard.Blocks) && shard.offsets[i] < to; i++ {
		if shard.Blocks[i].Size > 0 {
			refs = append(refs, ref{position, i})
		}
	}
	return refs
}
