package scrub

import (
	"context"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// runQuickScrubs checks all pins at high speed if blocks are still corrupt after runSearches has
// looked for their pins. A search can miss pins: it trusts the sizes that links declare, and knows
// only the corruption that has already been detected. It also serves RequestFull.
func (s *Scrubber) runQuickScrubs(ctx context.Context) error {
	timer := time.NewTimer(corruptPollInterval)
	defer timer.Stop()
	var searched []cid.Cid // corrupt blocks at the last quick scrub
	var at time.Time       // when that scrub ended
	var covered uint64     // overflows before it began
	for {
		select {
		case <-s.fullRequested: // a full scrub was requested
			if err := s.progress.update(true, func(r *round) bool { return s.progress.redirect(r.request) }); err != nil {
				return err
			}
			continue
		case <-s.searchDone:
		case <-timer.C:
			if err := s.checkCorruptRoots(ctx); err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		}
		timer.Reset(corruptPollInterval)
		corrupt, overflows := s.node.Damaged(), s.overflows()
		// A block that is still corrupt after a quick scrub is either unpinned or unavailable. Do not
		// rescan for it: a later fetch of a pin that needs it detects it. Such blocks may fill the list,
		// which then does not show new ones.
		sameList := time.Since(at) < rescanInterval && isSubset(corrupt, searched)
		if len(corrupt) == 0 || sameList && overflows == covered || !backoff.Sleep(ctx, repairGrace) {
			continue
		}
		speed := &throttle{blocks: corruptBlockRate, bytes: corruptByteRate}
		err := s.eachPinWhileCorrupt(ctx, func(pin Pinned) error {
			if sameList && s.holes.givenUp(pin.Key) { // each repair would start another scrub
				return nil
			}
			_, err := s.checkWithRetry(ctx, pin.Key, 0, speed.wait)
			return err
		})
		if err != nil {
			return err
		}
		searched, at, covered = corrupt, time.Now(), overflows
		timer.Reset(corruptPollInterval)
	}
}

func (s *Scrubber) overflows() uint64 {
	if s.cfg.Packs == nil {
		return 0
	}
	return s.cfg.Packs.Overflows()
}

func isSubset(some, others []cid.Cid) bool {
	known := cid.NewSet()
	for _, c := range others {
		known.Add(c)
	}
	return !slices.ContainsFunc(some, func(c cid.Cid) bool { return !known.Has(c) })
}

func (s *Scrubber) allRepaired() bool { return len(s.node.Damaged()) == 0 }

// checkCorruptRoots checks the pins whose root is a corrupt block. Finding them needs no scan, and
// most pins are a single block.
func (s *Scrubber) checkCorruptRoots(ctx context.Context) error {
	for _, c := range s.node.Damaged() {
		for _, pin := range rootsWith(c) {
			if _, _, err := s.check(ctx, pin.KeyString(), 0, nil); err != nil || ctx.Err() != nil {
				return err
			}
		}
	}
	return nil
}

// rootsWith returns the CIDs under which a block is commonly pinned.
func rootsWith(c cid.Cid) []cid.Cid {
	pins := []cid.Cid{cid.NewCidV1(cid.Raw, c.Hash()), cid.NewCidV1(cid.DagProtobuf, c.Hash()), cid.NewCidV1(cid.DagCBOR, c.Hash())}
	if p := c.Prefix(); p.MhType == 0x12 && p.MhLength == 32 { // sha2-256, the only hash of CIDv0
		pins = append(pins, cid.NewCidV0(c.Hash()))
	}
	if !slices.Contains(pins, c) {
		pins = append(pins, c) // a less common codec
	}
	return pins
}

// eachPinWhileCorrupt calls visit for every pinned record, stopping early once no block is corrupt.
func (s *Scrubber) eachPinWhileCorrupt(ctx context.Context, visit func(Pinned) error) error {
	for after := ""; ctx.Err() == nil && !s.allRepaired(); {
		page, err := s.records.Pinned(after)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, e := range page {
			if err := visit(e); err != nil || ctx.Err() != nil || s.allRepaired() {
				return err
			}
			after = e.Key
		}
	}
	return nil
}
