package adder

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/writeack"
	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// probeInterval is how often an add that waits for its destinations checks that they respond.
	probeInterval = 250 * time.Millisecond
	// spareInterval is the pause after a search for a peer to replace an unresponsive one.
	spareInterval = time.Second
	// recoveryTime is how long a destination may stay unresponsive if the add must start again without it.
	recoveryTime = 5 * time.Second
)

// silence is a series of failed probes.
type silence struct {
	cause  error
	lasted time.Duration
}

// open adds a destination, and watches it.
func (s *sink) open(ctx context.Context, id peer.ID) {
	t := s.adder.openTarget(writeowner.Join(ctx, s.owner), id, s.sent.batches, s.relayFor(id))
	s.targets = append(s.targets, t)
	if s.adder.deps.Probe != nil {
		go s.watch(ctx, t)
	}
}

// watch tells await when a destination does not respond, until the destination or ctx is done.
func (s *sink) watch(ctx context.Context, t *target) {
	var since time.Time
	for backoff.Sleep(ctx, probeInterval) && !t.ended() {
		var err error
		if s.waiting.Load() {
			err = s.adder.deps.Probe(ctx, t.peer)
		}
		if err == nil || ctx.Err() != nil || t.peer == s.adder.deps.Self && !errors.Is(err, sickness.ErrFrozen) {
			since = time.Time{}
			continue
		}
		t.doubted.raise()
		if since.IsZero() {
			since = time.Now()
		}
		select {
		case t.unresponsive <- silence{err, time.Since(since)}:
			backoff.Sleep(ctx, spareInterval)
		default:
		}
	}
}

// await waits until t has queued next, until is closed, or t is done or dropped. next and until may be nil.
func (s *sink) await(ctx context.Context, t *target, next *offer, until <-chan struct{}) error {
	queue := t.batches
	if next == nil {
		queue, next = nil, &offer{}
	}
	s.waiting.Store(true)
	defer s.waiting.Store(false)
	for {
		select {
		case queue <- *next:
			return nil
		case <-until:
			return nil
		case <-t.done:
			return nil
		case silent := <-t.unresponsive:
			if s.drop(ctx, t, silent) {
				return nil
			}
		case <-ctx.Done():
			return fmt.Errorf("send blocks: %w", context.Cause(ctx))
		}
	}
}

// drop gives up an unresponsive destination if the add can succeed without it, or after
// recoveryTime if a new add can. Otherwise the destination keeps its StallTimeout in which to recover.
func (s *sink) drop(ctx context.Context, t *target, silent silence) bool {
	var others []peer.ID
	failed := s.failed()
	for _, other := range s.targets {
		if other == t || other.ended() && other.err != nil {
			failed = append(failed, other.peer)
		} else {
			others = append(others, other.peer)
		}
	}
	if errors.Is(silent.cause, sickness.ErrSlow) && !s.canSpare(others) {
		return false
	}
	if len(others) < s.minimum {
		possible := s.canResend() || len(others) > 0 && s.canRefetch()
		if !possible && silent.lasted < recoveryTime || len(others)+len(s.spares(ctx, others, failed)) < s.minimum {
			return false
		}
	}
	s.targets = slices.DeleteFunc(s.targets, func(other *target) bool { return other == t })
	s.fail(t.peer, silent.cause)
	t.cancel(silent.cause)
	go t.release() // a write to a full connection can outlast its context
	return true
}

// canSpare reports whether the add can go on with the other destinations and replacements, without starting again.
func (s *sink) canSpare(others []peer.ID) bool {
	if !slices.ContainsFunc(others, s.hasAll) {
		return s.complete == nil && s.canResend()
	}
	return len(others) >= s.minimum || s.canResend() || s.canRefetch()
}

func (s *sink) fail(id peer.ID, err error) {
	s.failures = append(s.failures, failure{id, err})
	s.adder.deps.Logger.Warn("add continues without a failed peer", "peer", id, "error", err)
}

// canResend reports whether a new destination can still get every block, and may fare better than
// those that failed.
func (s *sink) canResend() bool {
	return !s.streaming && !slices.ContainsFunc(s.failures, func(f failure) bool { return api.CodeOf(f.err) != api.CodeUnavailable })
}

// canRefetch reports whether other peers can fetch the content from the destinations once it is
// pinned. It is false if a destination ran out of space: the size of the upload is unknown, and an
// add that fits nowhere must fail before it is pinned. It is also false if this peer's disk is frozen,
// because the peer could not follow the fetch.
func (s *sink) canRefetch() bool {
	frozen := slices.ContainsFunc(s.failures, func(f failure) bool { return f.peer == s.adder.deps.Self && errors.Is(f.err, sickness.ErrFrozen) })
	return s.adder.cluster.acks != nil && !frozen && !s.plan.params.NoPin && !s.diskFull()
}

// replace reports whether other peers make up for the failed destinations: by fetching from the
// remaining ones, or else as new destinations, which it opens.
func (s *sink) replace(ctx context.Context) bool {
	refetch := len(s.targets) > 0 && s.canRefetch()
	if !refetch && !s.canResend() {
		return false
	}
	if refetch && s.checked > 0 && s.checked == len(s.failures) {
		return true
	}
	s.checked = len(s.failures)
	spares, missing := s.spares(ctx, s.working(), s.failed()), s.minimum-len(s.targets)
	if len(spares) < missing {
		return false
	}
	if !refetch {
		for _, id := range spares[:missing] {
			s.open(ctx, id)
		}
	}
	return true
}

// spares returns other peers with which the working ones reach the minimum, as far as there are any.
func (s *sink) spares(ctx context.Context, working, failed []peer.ID) []peer.ID {
	options := s.placementOptions()
	options.ReplicationFactorMin, options.ReplicationFactorMax = s.minimum, s.minimum
	spares, _, err := writeack.Spares(ctx, s.adder.deps.Cluster, options, working, failed)
	if err != nil {
		s.adder.deps.Logger.Warn("cannot find a replacement for a peer that failed during an add", "error", err)
	}
	return spares
}

// beginStreaming makes sure that some destination responds before the first batch is discarded.
// From then on a replacement can get the content only from another destination.
func (s *sink) beginStreaming(ctx context.Context) error {
	deps := s.adder.deps
	for !s.streaming && deps.Probe != nil && !slices.Contains(s.working(), deps.Self) {
		if err := deps.Probe(ctx, s.targets[0].peer); err == nil || ctx.Err() != nil || !s.drop(ctx, s.targets[0], silence{cause: err}) {
			break
		}
		if err := s.check(ctx); err != nil {
			return err
		}
	}
	s.discardSent()
	return nil
}
