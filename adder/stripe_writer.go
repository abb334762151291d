package adder

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/shard/stripe"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

// stripeBatches bounds the memory of a wide stripe, whose shards divide the size of this many batches.
const stripeBatches = 8

// openStripe is a stripe whose blocks are being sent, each shard to one peer.
type openStripe struct {
	code     api.Erasure
	encoder  *stripe.Encoder
	holders  []peer.ID
	shards   []*openShard
	memory   *reservation
	reserved int
}

func (w *shardWriter) putCoded(ctx context.Context, c cid.Cid, data []byte) error {
	if w.stripe != nil && !w.stripe.encoder.Fits(len(data)) {
		if err := w.sealStripe(ctx); err != nil {
			return err
		}
	}
	if err := w.beginStripe(ctx); err != nil {
		return err
	}
	return w.stripe.encoder.Add(c, data)
}

// beginStripe opens a stripe unless one is open.
func (w *shardWriter) beginStripe(ctx context.Context) error {
	if w.stripe != nil {
		return nil
	}
	placement, err := w.place(ctx)
	for known := len(w.failed); err == nil; { // the leader takes seconds to notice
		silent := w.unresponsive(ctx, placement.Peers)
		if silent = slices.DeleteFunc(silent, func(id peer.ID) bool { return slices.Contains(w.failed[known:], id) }); len(silent) == 0 {
			break
		}
		w.failed = append(w.failed, silent...)
		placement, err = w.place(ctx)
	}
	if err != nil {
		return err
	}
	s := &openStripe{code: w.options.Erasure, holders: placement.Peers, memory: w.memory}
	w.stripe = s
	if len(s.holders) != s.code.Width() {
		return api.Errorf(api.CodeUnsupported, "the leader cannot place a stripe; upgrade every peer")
	}
	batchBytes := min(stripeBatches*w.adder.config.BatchBytes/s.code.Width(), w.adder.config.BatchBytes)
	if err := s.reserve(s.code.Width()*batchBytes + s.code.Parity()*MaxBlockBytes); err != nil {
		return err
	}
	for _, id := range s.holders {
		shard, err := w.openOn(ctx, []peer.ID{id})
		if err != nil {
			return err
		}
		shard.fullAt = batchBytes
		shard.discardSent() // a shard whose destination fails is rebuilt from the others
		s.shards = append(s.shards, shard)
	}
	s.encoder, err = stripe.NewEncoder(s.code, placement.Bytes, func(position int, c cid.Cid, data []byte) error {
		if err := s.reserve(bytesPerShardEntry); err != nil {
			return err
		}
		return s.check(s.shards[position].add(ctx, c, data))
	})
	return s.check(err)
}

func (w *shardWriter) unresponsive(ctx context.Context, peers []peer.ID) []peer.ID {
	deps, silent := &w.adder.deps, make([]peer.ID, len(peers))
	var probes sync.WaitGroup
	for i, id := range peers {
		probes.Go(func() {
			if deps.Probe == nil || id == deps.Self {
				return
			}
			// The leader chooses a sick peer only if there is no other.
			if err := deps.Probe(ctx, id); err != nil && !errors.Is(err, sickness.ErrSlow) {
				silent[i] = id
			}
		})
	}
	probes.Wait()
	return slices.DeleteFunc(silent, func(id peer.ID) bool { return id == "" })
}

func (s *openStripe) reserve(bytes int) error {
	err := s.memory.acquire(bytes)
	if err == nil {
		s.reserved += bytes
	}
	return err
}

// needed is the number of shards that a write must store: one more than can be decoded (INV-COPIES).
func (s *openStripe) needed() int { return s.code.Data() + 1 }

func (s *openStripe) failures() (all []failure) {
	for _, shard := range s.shards {
		all = append(all, shard.failures...)
	}
	return all
}

// check fails if too few destinations remain, and otherwise returns err. When none can be spared, it gives each
// the time to recover that the last destination of an ordinary add has.
func (s *openStripe) check(err error) error {
	failures := s.failures()
	switch working := len(s.shards) - len(failures); {
	case working < s.needed():
		return (&sink{failures: failures}).explainFailures(
			fmt.Sprintf("only %d peers could store their shard of a stripe, but erasure code %s requires %d", working, s.code, s.needed()))
	case working == s.needed():
		for _, shard := range s.shards {
			shard.minimum = len(shard.targets)
		}
	}
	return err
}

// each calls do for all shards at once.
func (s *openStripe) each(do func(*openShard)) {
	var calls sync.WaitGroup
	for _, shard := range s.shards {
		calls.Go(func() { do(shard) })
	}
	calls.Wait()
}

func (s *openStripe) abort() {
	s.each(func(shard *openShard) { shard.abort() })
	s.memory.release(s.reserved)
}

// sealStripe is seal for a stripe.
func (w *shardWriter) sealStripe(ctx context.Context) (err error) {
	defer w.close()
	if err := w.beginStripe(ctx); err != nil {
		return err
	}
	s := w.stripe
	request := ops.PinStripeRequest{Layout: w.layout, Options: w.options, Holders: s.holders}
	if request.Stripe, err = s.encoder.Finish(w.layout, rand.Text()); err != nil {
		return err
	}
	s.each(func(shard *openShard) { _ = shard.sendLast(ctx) }) // check finds each failure
	if err := s.check(context.Cause(ctx)); err != nil {
		return err
	}
	w.failed = nil
	for i, shard := range s.shards {
		request.Sizes, w.failed = append(request.Sizes, shard.written), append(w.failed, shard.failed()...)
		w.placed[s.holders[i].String()] += shard.written
		w.pinned, w.bytes = w.pinned+1, w.bytes+shard.written
	}
	if _, err := ops.PinStripe.Call(caller.Self(ctx), w.adder.deps.Operations, request); err != nil {
		return notPinned(err)
	}
	var stored atomic.Int64
	if s.each(func(shard *openShard) { stored.Add(int64(len(shard.close()))) }); int(stored.Load()) < s.needed() { // INV-KEPT
		return notPinned(errors.New("too many peers restarted or disconnected before their stripe was pinned; try again"))
	}
	w.lacks = max(w.lacks, len(s.shards)-int(stored.Load()))
	return nil
}

// degradedWarning says that an add which ends with a number of copies is less safe than its code, or returns "".
func (w *shardWriter) degradedWarning(root api.Cid, copies int) string {
	code := w.options.Erasure
	if w.lacks == 0 || copies >= code.Copies() {
		return ""
	}
	return fmt.Sprintf("%s survives only %d of the %d peer failures that erasure code %s allows, because a peer failed during the add. "+
		"Keep the source until 'cluster-ctl status' shows that its shards are rebuilt.", root, code.Parity()-w.lacks, code.Parity(), code)
}
