package sharding

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// degradedGrace is how long degraded stripes outlast their pin, unless the leader runs a GC. Like the blocks of
// other unpinned content, they can be pinned again meanwhile.
const degradedGrace = 10 * time.Minute

// Guard knows which removed content the pending pins may need. See gc.Coordinator.
type Guard interface {
	StripeHorizon(context.Context) (uint64, error)
	YieldingStripes(context.Context) func(root api.Cid) bool
	GCHorizon() uint64
}

// layoutUse is what the leader has seen of a layout. It is zero for one that was unused when the term began.
type layoutUse struct {
	root   api.Cid // the last pin that used it
	adding bool    // it had only a lease
	base   bool    // root used it as a base, so it may have been that of another pin

	unusedSince time.Time
	unusedAt    uint64 // a log index at which it was unused
	neededAt    uint64 // the pins that were accepted up to this index may need it
}

// pendingPins has the answers of the Guard for one sweep, which asks for each at most once.
type pendingPins struct {
	horizon  func() (uint64, error)
	yielding func() func(root api.Cid) bool
}

// mayBeNeeded reports whether a pending pin may have to decode an unused layout (INV-LINKED). That needs the shards
// in the pinset. Replicated shards can go, because GC keeps their blocks like those of any unpinned pin.
func (s *sweeper) mayBeNeeded(ctx context.Context, layout string, pending pendingPins) (bool, error) {
	code, err := s.codeOf(layout)
	if err != nil || code == "" || s.guard == nil {
		return false, err
	}
	use := s.layouts[layout]
	defer func() { s.layouts[layout] = use }()
	if use.unusedAt == 0 {
		use.unusedSince, use.unusedAt = time.Now(), s.State.Applied()
		use.neededAt = use.unusedAt
	}
	if wait, err := s.inGrace(ctx, api.Sharding{Layout: layout, Erasure: code}, use); wait || err != nil {
		use.neededAt = s.State.Applied()
		return true, err
	}
	passed, err := pending.horizon()
	if api.CodeOf(err) == api.CodeUnavailable {
		err = worker.Expected(err) // GC reports it
	}
	if passed >= use.neededAt || err != nil {
		return err != nil, err
	}
	// The horizon may have passed the unpin during a grace period, and the Guard then cannot tell whose it was.
	return !use.root.Defined() || use.base || use.neededAt > use.unusedAt || !pending.yielding()(use.root), nil
}

// codeOf returns the code of a layout's shards, or "" if they have replicas.
func (l *Leader) codeOf(layout string) (api.Erasure, error) {
	for shard, err := range l.State.Shards(layout) {
		if err != nil || shard.Stripe == nil {
			return "", err
		}
		return shard.Stripe.Erasure, nil
	}
	return "", nil
}

// inGrace reports whether a layout has blocks of a recently removed pin that only decoding can supply.
func (s *sweeper) inGrace(ctx context.Context, layout api.Sharding, use layoutUse) (bool, error) {
	if use.adding || time.Since(use.unusedSince) >= degradedGrace || s.guard.GCHorizon() >= use.unusedAt {
		return false, nil
	}
	if use.root.Defined() { // it may only have got another form
		if pin, exists, err := s.State.Get(use.root.Cid); err != nil || exists && pin.Mode.MaxDepth() < 0 {
			return false, err
		}
	}
	intact, _, err := s.everyStripe(ctx, layout, func(stripe copies.Stripe) bool { return !needsDecoding(stripe) })
	return !intact, err
}

// needsDecoding reports whether a stripe lacks a data shard and can decode it, and its removal has not begun.
func needsDecoding(stripe copies.Stripe) bool {
	return stripe.Survives() >= 0 &&
		slices.ContainsFunc(stripe.Shards[:stripe.Erasure.Data()], func(s copies.Summary) bool { return !s.HasCopy() }) &&
		!slices.ContainsFunc(stripe.Shards, func(s copies.Summary) bool { return s.Pin.Stripe == nil })
}
