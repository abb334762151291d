package scrub

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// check verifies that a pinned CID is complete, and marks it lost if not. The first from blocks
// were read earlier. nodeErr is set if the node could not check the pin; err is an error of the
// records and is fatal.
func (s *Scrubber) check(ctx context.Context, key string, from uint64, pace paceFunc) (lost bool, nodeErr, err error) {
	pin, since, ok, err := s.records.Lookup(key)
	if err != nil || !ok {
		return false, nil, err
	}
	read := from
	count := func(ctx context.Context, blocks int, bytes uint64) error {
		if read += uint64(blocks); pace == nil {
			return nil
		}
		return pace(ctx, blocks, bytes)
	}
	kept, err := s.node.Kept(ctx, []cid.Cid{pin.Cid.Cid})
	if err != nil {
		return false, fmt.Errorf("look up pin: %w", err), nil
	}
	var why error
	if !kept[0] {
		why = errPinGone
		s.holes.remove(key) // the pin is gone, so there is no position to resume from
	} else {
		missing, err := s.node.Check(ctx, pin, from, count)
		switch {
		case err == nil && missing.Defined(): // valid even if ctx has expired
			why = s.missingError(missing)
			s.holes.add(key, read)
		case ctx.Err() != nil:
			return false, nil, nil
		case err == nil:
			s.holes.remove(key)
			return false, nil, nil
		case api.CodeOf(err) == api.CodeInvalid: // invalid content, pinned by an earlier release that did not check it
			why = err
		default:
			return false, fmt.Errorf("check blocks: %w", err), nil
		}
	}
	lost, err = s.markLostDurably(key, since, why)
	return lost, nil, err
}

// markLostDurably marks a pin lost and syncs the record. Startup reads no blocks, so after a crash
// an unsynced record would be reported as pinned again.
func (s *Scrubber) markLostDurably(key string, since int64, why error) (bool, error) {
	lost, err := s.markLost(key, since, why)
	if err != nil || !lost {
		return false, err
	}
	return true, s.records.Sync()
}

// markLost also counts the pin for a round that has found corruption in a pack. A search finds the pins
// of such blocks, and they may be repaired before the round checks them.
func (s *Scrubber) markLost(key string, since int64, why error) (bool, error) {
	s.progress.marking.RLock()
	defer s.progress.marking.RUnlock()
	lost, err := s.records.MarkLost(key, since, why)
	if err != nil || !lost {
		return false, err
	}
	return true, s.progress.update(false, func(r *round) bool {
		if r.Packs.Corrupt {
			s.progress.countLost(key)
		}
		return false
	})
}

func (s *Scrubber) isCorrupt(block cid.Cid) bool {
	hash := block.Hash()
	return slices.ContainsFunc(s.node.Damaged(), func(c cid.Cid) bool { return bytes.Equal(c.Hash(), hash) })
}

// missingError returns the reason shown to users for a missing or corrupt block.
func (s *Scrubber) missingError(missing cid.Cid) error {
	if s.isCorrupt(missing) { // the node also lists the blocks of an absent disk
		return api.Errorf(api.CodeNotFound, "missing or corrupt block %s; fetching it again", missing).Because(api.ReasonBadBlock)
	}
	return api.Errorf(api.CodeNotFound, "missing block %s; fetching it again", missing).Because(api.ReasonIncomplete)
}

// checkWithRetry is check for background work. While the node is unavailable it retries
// indefinitely and logs once. If the node is available, a pin gets maxAttempts attempts, or only
// one after several pins in a row have failed.
func (s *Scrubber) checkWithRetry(ctx context.Context, key string, from uint64, pace paceFunc) (lost bool, err error) {
	tries := 0
	for logged := false; ; logged = true {
		lost, nodeErr, err := s.check(ctx, key, from, func(ctx context.Context, blocks int, bytes uint64) error {
			from += uint64(blocks)
			return pace(ctx, blocks, bytes)
		})
		worker.Report(ctx, cmp.Or(nodeErr, err))
		if nodeErr == nil || ctx.Err() != nil {
			s.failing.Store(0)
			return lost, err
		}
		outage := errors.Is(nodeErr, api.ErrNodeAway)
		if at, err := cid.Cast([]byte(key)); err == nil && !logged {
			s.logger.Warn("cannot verify pin", "cid", at, "err", nodeErr, "waits_for_the_node", outage)
		}
		wait, limit := retryDelay, maxAttempts // long enough to detect an outage or outlast a transient error
		if s.failing.Load() >= maxAttempts {
			wait, limit = time.Second, 1
		}
		backoff.Sleep(ctx, wait)
		if _, gone := s.node.RepoID(ctx); gone != nil {
			continue
		}
		if tries++; tries >= limit {
			s.failing.Add(1)
			return lost, err
		}
	}
}
