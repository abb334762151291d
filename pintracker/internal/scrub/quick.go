package scrub

import (
	"context"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// quick reads all pins while blocks are damaged that a search has not got mended. That goes by what
// blocks say of the sizes of others, and sees no damage that nobody has met yet.
func (s *Scrubber) quick(ctx context.Context) error {
	timer := time.NewTimer(damageWait)
	defer timer.Stop()
	var searched []cid.Cid // damaged blocks that all pins were looked at for
	var at time.Time       // when that ended
	for {
		select {
		case <-s.all: // somebody wants every pin looked at, damaged or not
			if err := s.course.use(true, func(r *round) bool { return s.course.turnTo(r.all) }); err != nil {
				return err
			}
			continue
		case <-s.searched:
		case <-timer.C:
			if err := s.checkDamaged(ctx); err != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		}
		timer.Reset(damageWait)
		damaged := s.node.Damaged()
		// What is damaged still when all were looked at, no pin needs, or nobody has; pins that
		// are fetched later meet it by themselves.
		if len(damaged) == 0 || time.Since(at) < damageAgain && within(damaged, searched) || !backoff.Sleep(ctx, damageGrace) {
			continue
		}
		speed := &pace{blocks: damagePace, bytes: damageBytes}
		err := s.whileDamaged(ctx, func(pin Pinned) error {
			_, err := s.checkNext(ctx, pin.Key, 0, speed.wait)
			return err
		})
		if err != nil {
			return err
		}
		searched, at = damaged, time.Now()
		timer.Reset(damageWait)
	}
}

// within says whether some blocks are all among others.
func within(some, others []cid.Cid) bool {
	known := cid.NewSet()
	for _, c := range others {
		known.Add(c)
	}
	return !slices.ContainsFunc(some, func(c cid.Cid) bool { return !known.Has(c) })
}

// mended says whether no block is damaged.
func (s *Scrubber) mended() bool { return len(s.node.Damaged()) == 0 }

// checkDamaged looks at the pins of damaged blocks themselves, which are found
// without a scrub: most pins are one block.
func (s *Scrubber) checkDamaged(ctx context.Context) error {
	for _, c := range s.node.Damaged() {
		pins := []cid.Cid{cid.NewCidV1(cid.Raw, c.Hash()), cid.NewCidV1(cid.DagProtobuf, c.Hash()), cid.NewCidV1(cid.DagCBOR, c.Hash())}
		if p := c.Prefix(); p.MhType == 0x12 && p.MhLength == 32 { // all that a CID of version 0 can be
			pins = append(pins, cid.NewCidV0(c.Hash()))
		}
		if !slices.Contains(pins, c) {
			pins = append(pins, c) // of a rarer codec
		}
		for _, pin := range pins {
			if _, _, err := s.check(ctx, pin.KeyString(), 0, nil); err != nil || ctx.Err() != nil {
				return err
			}
		}
	}
	return nil
}

// whileDamaged has all pins looked at, or until no block is damaged any more.
func (s *Scrubber) whileDamaged(ctx context.Context, look func(Pinned) error) error {
	for after := ""; ctx.Err() == nil && !s.mended(); {
		page, err := s.ledger.Pinned(after)
		if err != nil || len(page) == 0 {
			return err
		}
		for _, e := range page {
			if err := look(e); err != nil || ctx.Err() != nil || s.mended() {
				return err
			}
			after = e.Key
		}
	}
	return nil
}
