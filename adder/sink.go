package adder

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ipfs/boxo/verifcid"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/affinity"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

// recentBlocks is how many CIDs each of the sets sink.recent and sink.older holds. A block in
// either is not sent again.
const recentBlocks = 1 << 17

// blocksPerBatch limits the number of blocks in a batch, which matters when they are tiny.
const blocksPerBatch = 2048

// sink batches the blocks of one add and sends each batch to every destination. At most
// QueueBatches+2 batches per destination are in memory: the queued ones, one being filled and one
// being sent. See reserveResend for the exception. It is not safe for concurrent use.
type sink struct {
	adder    *Adder
	plan     plan
	placed   bool
	minimum  int // replicas that the pin requires
	checked  int // len(failures) when replace last looked for replacement peers
	targets  []*target
	failures []failure
	batch    []api.Block
	bytes    int    // size of batch
	fullAt   int    // the size at which it is sent
	written  uint64 // total size of all batches
	received uint64 // total size of the blocks passed to put
	memory   *reservation
	outputs  *outputs
	meter    *meter // nil if the add is not charged to a namespace
	recent   map[string]struct{}
	older    map[string]struct{}

	base     *api.Pin  // the pin that the add updates, or nil
	affinity []peer.ID // the peers that probably have most of the content
	complete []peer.ID // the destinations that have all blocks which a CAR omits; nil if the batches hold the entire content

	owner writeowner.ID // of the lease of a shard, which the contexts of its add lack; otherwise zero

	shards *shardWriter // if not nil, it gets the blocks, and the sink has no destinations
	blocks uint64       // that it got

	mayPinEarly bool  // see awaitNearby
	relayBytes  int64 // the memory taken by reserveRelay

	sent      retained
	streaming bool        // a batch was sent and discarded
	waiting   atomic.Bool // the add is waiting for a destination
}

type failure struct {
	peer peer.ID
	err  error
}

func (a *Adder) newSink(plan plan, memory *reservation) *sink {
	return &sink{adder: a, plan: plan, memory: memory, fullAt: a.config.BatchBytes, recent: make(map[string]struct{})}
}

// put adds a block, whose data must not be modified afterwards. It blocks while the queue of the
// slowest destination is full.
func (s *sink) put(ctx context.Context, c cid.Cid, data []byte) error {
	if len(data) > MaxBlockBytes {
		return api.Errorf(api.CodeTooLarge, "block %s has %d bytes; the maximum block size is %d", c, len(data), MaxBlockBytes)
	}
	if err := verifcid.ValidateCid(verifcid.DefaultAllowlist, c); err != nil {
		return api.Errorf(api.CodeInvalid, "block %s has a CID that is not allowed: %w", c, err)
	}
	if s.plan.params.OnlyHash {
		return ctx.Err()
	}
	if s.shards != nil && s.meter.has(c) { // another shard would store it again, uncharged
		return nil
	}
	if err := s.meter.add(ctx, c, data); err != nil {
		return err
	}
	s.received += uint64(len(data))
	if !s.plan.car { // the links of a small CAR may yet decide where it goes
		if err := s.place(ctx); err != nil {
			return err
		}
	}
	if c.Prefix().MhType == multihash.IDENTITY {
		return nil
	}
	if seen, err := s.markSent(c); seen || err != nil {
		return err
	}
	if s.shards != nil {
		s.blocks, s.written = s.blocks+1, s.written+uint64(len(data))
		return s.shards.put(ctx, c, data)
	}
	return s.add(ctx, c, data)
}

// add appends a block to the batch, and sends that if it is full.
func (s *sink) add(ctx context.Context, c cid.Cid, data []byte) error {
	s.batch = append(s.batch, api.Block{Cid: api.NewCid(c), Data: data})
	s.bytes += len(data)
	s.written += uint64(len(data))
	if !s.full() {
		return nil
	}
	return s.flush(ctx)
}

func (s *sink) full() bool {
	return s.bytes >= s.fullAt || len(s.batch) >= blocksPerBatch
}

// enqueue gives the current batch to a destination.
func (s *sink) enqueue(ctx context.Context, t *target, last bool) error {
	next := t.asker.offer(ctx, s.batch, s.full())
	t.stored = make(chan struct{})
	next.last, next.stored = last, t.stored
	return s.await(ctx, t, &next, nil)
}

// markSent records a block as sent and reports whether it was sent recently.
func (s *sink) markSent(c cid.Cid) (bool, error) {
	key := c.KeyString()
	if _, ok := s.recent[key]; ok {
		return true, nil
	}
	if _, ok := s.older[key]; ok {
		return true, nil
	}
	if len(s.recent) >= recentBlocks {
		s.memory.release(len(s.older) * bytesPerSent)
		s.older, s.recent = s.recent, make(map[string]struct{})
	}
	if err := s.memory.acquire(bytesPerSent); err != nil {
		return false, err
	}
	s.recent[key] = struct{}{}
	return false, nil
}

// place allocates the peers that are to store the blocks and opens a stream to each. Later calls do
// nothing.
func (s *sink) place(ctx context.Context) error {
	if s.placed {
		return nil
	}
	deps := s.adder.deps
	placement, err := s.allocate(ctx)
	if err != nil {
		return api.Errorf(api.CodeOf(err), "allocate peers for the blocks: %w", err)
	}
	peers := placement.Peers
	s.minimum = max(placement.Min, 1)
	if s.plan.params.Local && len(peers) > 0 {
		// With Local, only one peer gets the blocks, and it must be allocated to the pin (INV-KEPT). It is
		// this peer unless that is full or draining, or the user named other peers.
		at := max(slices.Index(peers, deps.Self), 0)
		peers, s.minimum = peers[at:at+1], 1
	}
	s.placed = true
	for _, id := range peers {
		s.open(ctx, id)
	}
	return s.check(ctx)
}

// allocate asks for destinations. Its preferences are not stored in the pin, where they would displace
// holders that already have the content.
func (s *sink) allocate(ctx context.Context) (api.Placement, error) {
	deps, params, options := &s.adder.deps, &s.plan.params, s.placementOptions()
	ctx = affinity.With(ctx, s.affinity)
	if may := deps.Peer.MayEstimate; may != nil && s.received <= smallAdd && !params.InShards() && may() {
		ctx = affinity.WithEstimate(ctx)
	}
	if (params.Local || params.Near && len(s.affinity) == 0) && len(options.UserAllocations)+len(options.Prefer) == 0 {
		options.Prefer = []peer.ID{deps.Self}
	} else if s.base == nil {
		return deps.Cluster.Allocate(ctx, options)
	}
	// A token may not ask for this peer, nor for all that it may inherit. The leader still checks what it does ask for.
	caller := api.CallerOf(ctx)
	if asked := s.plan.options(); caller.Token != "" && choosesPlacement(asked) {
		if _, err := deps.Cluster.Allocate(ctx, asked); api.CodeOf(err) == api.CodeForbidden {
			return api.Placement{}, err
		}
	}
	caller.Token = ""
	return deps.Cluster.Allocate(api.WithCaller(ctx, caller), options)
}

func choosesPlacement(o api.PinOptions) bool {
	return o.ReplicationFactorMin != 0 || o.ReplicationFactorMax != 0 || len(o.UserAllocations)+len(o.Prefer) > 0 || o.Places()
}

func (s *sink) flush(ctx context.Context) error {
	if err := s.place(ctx); err != nil {
		return err
	}
	if !s.reserveResend() {
		if err := s.beginStreaming(ctx); err != nil {
			return err
		}
	}
	for _, t := range slices.Clone(s.targets) {
		if err := s.enqueue(ctx, t, false); err != nil {
			return err
		}
	}
	if !s.streaming {
		s.sent.batches = append(s.sent.batches, s.batch)
	}
	s.batch, s.bytes = nil, 0
	return s.check(ctx)
}

// check drops failed destinations. It fails if the remaining ones and their possible replacements
// are fewer than the pin's minimum replicas.
func (s *sink) check(ctx context.Context) error {
	s.removeFailed(ctx)
	if len(s.targets) >= s.minimum || ctx.Err() == nil && s.replace(ctx) {
		return nil
	}
	if ctx.Err() != nil {
		return fmt.Errorf("send blocks: %w", context.Cause(ctx))
	}
	return s.tooFewError()
}

func (s *sink) removeFailed(ctx context.Context) {
	s.targets = slices.DeleteFunc(s.targets, func(t *target) bool {
		if !t.ended() {
			return false
		}
		if t.err != nil && ctx.Err() == nil {
			s.fail(t.peer, t.err)
		}
		return t.err != nil
	})
}

func (s *sink) diskFull() bool {
	return slices.ContainsFunc(s.failures, func(f failure) bool { return api.CodeOf(f.err) == api.CodeNoSpace })
}

// tooFewError explains why too few destinations remain.
func (s *sink) tooFewError() error {
	if len(s.failures) == 0 {
		return api.Errorf(api.CodeNotEnoughPeers, "only %d peers are available to store the blocks, but %d are required",
			len(s.targets), s.minimum)
	}
	return s.explainFailures(fmt.Sprintf("only %d peers could store the blocks, but %d are required", len(s.targets), s.minimum))
}

// explainFailures returns an error with the failures that had a consequence. A full disk is reported first,
// because the user can act on it.
func (s *sink) explainFailures(consequence string) error {
	slices.SortStableFunc(s.failures, func(a, b failure) int { return failureRank(a) - failureRank(b) })
	rest := ""
	for _, f := range s.failures[1:] {
		rest += fmt.Sprintf("; peer %s: %v", f.peer, f.err)
	}
	first := s.failures[0]
	if api.CodeOf(first.err) == api.CodeUnavailable {
		rest += "; add the content again"
	}
	return api.Errorf(api.CodeOf(first.err), "%s; nothing was pinned: peer %s: %w%s", consequence, first.peer, first.err, rest)
}

func failureRank(f failure) int {
	if api.CodeOf(f.err) == api.CodeNoSpace {
		return 0
	}
	return 1
}

// finish flushes every destination and returns the peers that hold every batch. If mayPinEarly is set, some may
// still be writing, and the caller must call settle.
func (s *sink) finish(ctx context.Context) ([]peer.ID, error) {
	if s.plan.params.OnlyHash {
		return nil, nil
	}
	if err := s.place(ctx); err != nil {
		return nil, err
	}
	for slices.ContainsFunc(s.targets, func(t *target) bool { return !t.sealed }) { // repeats for replacements
		if err := s.sendLast(ctx); err != nil {
			return nil, err
		}
	}
	s.batch = nil
	s.discardSent()
	if err := ctx.Err(); err != nil { // check then records no failures
		return nil, uploadError(ctx, err)
	}
	return s.holders(ctx)
}

// sendLast sends the last batch to the destinations that lack it, and waits for those that the pin must follow.
func (s *sink) sendLast(ctx context.Context) error {
	for _, t := range slices.Clone(s.targets) {
		if t.sealed {
			continue
		}
		if len(s.batch) > 0 {
			if err := s.enqueue(ctx, t, true); err != nil {
				return err
			}
		}
		close(t.batches)
		t.sealed = true
	}
	if early, err := s.awaitNearby(ctx); early || err != nil {
		return err
	}
	if err := s.awaitAll(ctx); err != nil {
		return err
	}
	return s.check(ctx)
}

// awaitAll waits until each destination has flushed, has failed or is dropped.
func (s *sink) awaitAll(ctx context.Context) error {
	for _, t := range slices.Clone(s.targets) {
		if err := s.await(ctx, t, nil, nil); err != nil {
			return err
		}
	}
	return nil
}

func (s *sink) working() (ids []peer.ID) {
	for _, t := range s.targets {
		ids = append(ids, t.peer)
	}
	return ids
}

func (s *sink) failed() (ids []peer.ID) {
	for _, f := range s.failures {
		ids = append(ids, f.peer)
	}
	return ids
}

// close waits for all destinations, closes them, and returns the peers that still had every block.
// Call it only after finish has succeeded or the context passed to put is cancelled.
func (s *sink) close() (stored []peer.ID) {
	var closing sync.WaitGroup
	kept := make([]bool, len(s.targets))
	for i, t := range s.targets {
		closing.Go(func() { kept[i] = t.release() })
	}
	closing.Wait()
	for i, t := range s.targets {
		if kept[i] && s.hasAll(t.peer) {
			stored = append(stored, t.peer)
		}
	}
	s.targets = nil
	s.releaseRelay()
	return stored
}
