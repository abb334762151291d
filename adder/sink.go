package adder

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/ipfs/boxo/verifcid"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/writeack"
)

// recentBlocks is how many CIDs each of the two generations of a sink's memory
// holds: a block seen in either is not sent again.
const recentBlocks = 1 << 17

// blocksPerBatch bounds a batch of tiny blocks.
const blocksPerBatch = 2048

// sink batches the blocks of one add and sends every batch to every
// destination. At most QueueBatches+2 batches are in memory per destination:
// the one that fills, those that wait and the one that is being put. It is used
// by one goroutine.
type sink struct {
	adder    *Adder
	plan     plan
	placed   bool
	minimum  int // copies that the pin needs
	checked  int // failures that replacements were found for
	targets  []*target
	failures []failure
	batch    []api.Block
	bytes    int    // of the batch
	written  uint64 // bytes of all batches
	memory   *share
	recent   map[string]struct{}
	older    map[string]struct{}
}

type failure struct {
	peer peer.ID
	err  error
}

func (a *Adder) newSink(plan plan, memory *share) *sink {
	return &sink{adder: a, plan: plan, memory: memory, recent: make(map[string]struct{})}
}

// put takes one block, whose data nobody changes afterwards. It blocks while
// the slowest destination is behind.
func (s *sink) put(ctx context.Context, c cid.Cid, data []byte) error {
	if len(data) > MaxBlockBytes {
		return api.Errorf(api.CodeTooLarge, "block %s has %d bytes; peers exchange at most %d", c, len(data), MaxBlockBytes)
	}
	if err := verifcid.ValidateCid(verifcid.DefaultAllowlist, c); err != nil {
		return api.Errorf(api.CodeInvalid, "block %s: %w", c, err)
	}
	if s.plan.params.OnlyHash {
		return ctx.Err()
	}
	if err := s.place(ctx); err != nil {
		return err
	}
	if c.Prefix().MhType == multihash.IDENTITY {
		return nil
	}
	if again, err := s.sent(c); again || err != nil {
		return err
	}
	s.batch = append(s.batch, api.Block{Cid: api.NewCid(c), Data: data})
	s.bytes += len(data)
	s.written += uint64(len(data))
	if s.bytes < s.adder.config.BatchBytes && len(s.batch) < blocksPerBatch {
		return nil
	}
	return s.flush(ctx)
}

// sent says whether a block was put a short while ago, and remembers it.
func (s *sink) sent(c cid.Cid) (bool, error) {
	key := c.KeyString()
	if _, ok := s.recent[key]; ok {
		return true, nil
	}
	if _, ok := s.older[key]; ok {
		return true, nil
	}
	if len(s.recent) >= recentBlocks {
		s.memory.give(len(s.older) * bytesPerSent)
		s.older, s.recent = s.recent, make(map[string]struct{})
	}
	if err := s.memory.take(bytesPerSent); err != nil {
		return false, err
	}
	s.recent[key] = struct{}{}
	return false, nil
}

// place asks the cluster who shall hold the blocks, once, and opens the
// destinations.
func (s *sink) place(ctx context.Context) error {
	if s.placed {
		return nil
	}
	deps := s.adder.deps
	options := s.plan.options()
	if (s.plan.params.Local || s.plan.params.Near) && len(options.UserAllocations) == 0 {
		// The best of places, as far as it can take them. The pin does not carry this
		// wish: holders that have the content already would lose it.
		options.UserAllocations = []peer.ID{deps.Self}
	}
	placement, err := deps.Cluster.Allocate(ctx, options)
	if err != nil {
		return api.Errorf(api.CodeOf(err), "choose the peers that hold the blocks: %w", err)
	}
	peers := placement.Peers
	s.minimum = max(placement.Min, 1)
	if s.plan.params.Local && len(peers) > 0 {
		// Who has the only copy must be a holder (INV-KEPT). This peer is none when it is full or
		// being drained, or others are wished for.
		at := max(slices.Index(peers, deps.Self), 0)
		peers, s.minimum = peers[at:at+1], 1
	}
	s.placed = true
	for _, id := range peers {
		s.targets = append(s.targets, s.adder.openTarget(ctx, id))
	}
	return s.check(ctx)
}

// flush sends the batch to every destination that stands.
func (s *sink) flush(ctx context.Context) error {
	if len(s.batch) == 0 {
		return nil
	}
	for _, t := range s.targets {
		select {
		case t.batches <- s.batch:
		case <-t.done:
		case <-ctx.Done():
			return fmt.Errorf("send blocks: %w", context.Cause(ctx))
		}
	}
	s.batch, s.bytes = nil, 0
	return s.check(ctx)
}

// check drops the destinations that have failed, and fails when the others and
// the peers that could replace them are fewer than the minimum.
func (s *sink) check(ctx context.Context) error {
	s.targets = slices.DeleteFunc(s.targets, func(t *target) bool {
		select {
		case <-t.done:
		default:
			return false
		}
		if t.err != nil && ctx.Err() == nil {
			s.failures = append(s.failures, failure{t.peer, t.err})
			s.adder.deps.Logger.Warn("an add goes on without a destination", "peer", t.peer, "error", t.err)
		}
		return t.err != nil
	})
	if len(s.targets) >= s.minimum {
		return nil
	}
	if ctx.Err() == nil && s.replaceable(ctx) {
		return nil
	}
	if ctx.Err() != nil {
		return fmt.Errorf("send blocks: %w", context.Cause(ctx))
	}
	return s.tooFew()
}

// replaceable says whether enough other peers can fetch the content from the remaining
// destinations once it is pinned. A full disk is not worked around: the size of the upload is
// unknown, and an add that fits nowhere must fail before it is pinned.
func (s *sink) replaceable(ctx context.Context) bool {
	cluster := s.adder.deps.Cluster
	if _, waits := cluster.(writeack.Cluster); !waits || len(s.targets) == 0 || s.plan.params.NoPin || s.diskFull() {
		return false
	}
	if s.checked > 0 && s.checked == len(s.failures) {
		return true
	}
	options := s.plan.options()
	options.ReplicationFactorMin, options.ReplicationFactorMax = s.minimum, s.minimum
	spares, _, err := writeack.Spares(ctx, cluster, options, s.working(), s.failed())
	if err != nil {
		s.adder.deps.Logger.Warn("no replacement for a destination of an add", "error", err)
	}
	s.checked = len(s.failures)
	return len(s.targets)+len(spares) >= s.minimum
}

// diskFull says whether a destination failed for lack of space.
func (s *sink) diskFull() bool {
	return slices.ContainsFunc(s.failures, func(f failure) bool { return api.CodeOf(f.err) == api.CodeNoSpace })
}

// tooFew tells why too few destinations stand. A full disk is the cause that
// its user can do something about, so it goes first.
func (s *sink) tooFew() error {
	if len(s.failures) == 0 {
		return api.Errorf(api.CodeNotEnoughPeers, "the cluster offers %d peers for the blocks; at least %d must hold them", len(s.targets), s.minimum)
	}
	slices.SortStableFunc(s.failures, func(a, b failure) int { return rank(a) - rank(b) })
	var others []string
	for _, f := range s.failures[1:] {
		others = append(others, fmt.Sprintf("peer %s: %v", f.peer, f.err))
	}
	rest := ""
	if len(others) > 0 {
		rest = "; " + strings.Join(others, "; ")
	}
	first := s.failures[0]
	return api.Errorf(api.CodeOf(first.err), "%d of the peers chosen for the blocks stand, %d must; nothing is pinned: peer %s: %w%s",
		len(s.targets), s.minimum, first.peer, first.err, rest)
}

func rank(f failure) int {
	if api.CodeOf(f.err) == api.CodeNoSpace {
		return 0
	}
	return 1
}

// finish flushes every destination and returns the peers that hold every block.
func (s *sink) finish(ctx context.Context) ([]peer.ID, error) {
	if s.plan.params.OnlyHash {
		return nil, nil
	}
	if err := s.place(ctx); err != nil {
		return nil, err
	}
	if err := s.flush(ctx); err != nil {
		return nil, err
	}
	for _, t := range s.targets {
		close(t.batches)
	}
	for _, t := range s.targets {
		<-t.done
	}
	if err := s.check(ctx); err != nil {
		return nil, err
	}
	return s.working(), nil
}

// working are the destinations that have not failed.
func (s *sink) working() (ids []peer.ID) {
	for _, t := range s.targets {
		ids = append(ids, t.peer)
	}
	return ids
}

// failed are the destinations that were dropped.
func (s *sink) failed() (ids []peer.ID) {
	for _, f := range s.failures {
		ids = append(ids, f.peer)
	}
	return ids
}

// letGo waits until no destination is at work, closes all, and returns those that
// had every block until then. finish must have succeeded, or the context that
// was given to put have ended.
func (s *sink) letGo() (stored []peer.ID) {
	var closing sync.WaitGroup
	kept := make([]bool, len(s.targets))
	for i, t := range s.targets {
		closing.Go(func() { kept[i] = t.letGo() })
	}
	closing.Wait()
	for i, t := range s.targets {
		if kept[i] {
			stored = append(stored, t.peer)
		}
	}
	s.targets = nil
	return stored
}
