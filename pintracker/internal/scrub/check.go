package scrub

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// check looks whether all that is called pinned of a CID is there, and takes it
// back if not. The first blocks, so many as from says, were read already. cannot is
// why that is not known; err is the ledger's.
func (s *Scrubber) check(ctx context.Context, key string, from uint64, pace func(context.Context, int, uint64) error) (lost bool, cannot, err error) {
	pin, since, is, err := s.ledger.Claim(key)
	if err != nil || !is {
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
		return false, fmt.Errorf("look for the pin: %w", err), nil
	}
	var why error
	if !kept[0] {
		why = errPinGone
		s.holes.none(key) // nothing of it was read
	} else {
		missing, err := s.node.Check(ctx, pin, from, count)
		switch {
		case err == nil && missing.Defined(): // that counts, though there be no time left
			why = s.whyMissing(missing)
			s.holes.found(key, read)
		case ctx.Err() != nil:
			return false, nil, nil
		case err == nil:
			s.holes.none(key)
			return false, nil, nil
		case api.CodeOf(err) == api.CodeInvalid: // it was pinned by a release that knew no better
			why = err
		default:
			return false, fmt.Errorf("look for the blocks: %w", err), nil
		}
	}
	lost, err = loseDurably(s.ledger, key, since, why)
	return lost, nil, err
}

// loseDurably takes back a claim, also for after a crash: a start looks at no blocks, and would
// call the pin pinned again.
func loseDurably(ledger Ledger, key string, since int64, why error) (bool, error) {
	lost, err := ledger.Lose(key, since, why)
	if err != nil || !lost {
		return false, err
	}
	return true, ledger.Keep()
}

// isDamaged says whether the node knows a block to be damaged now.
func (s *Scrubber) isDamaged(block cid.Cid) bool {
	hash := block.Hash()
	return slices.ContainsFunc(s.node.Damaged(), func(c cid.Cid) bool { return bytes.Equal(c.Hash(), hash) })
}

// whyMissing says why a block counts as missing.
func (s *Scrubber) whyMissing(missing cid.Cid) error {
	if s.isDamaged(missing) {
		return api.Errorf(api.CodeNotFound, "damaged block %s: it is fetched again", missing).Because(api.ReasonBadBlock)
	}
	return api.Errorf(api.CodeNotFound, "missing block %s: it is fetched again", missing).Because(api.ReasonIncomplete)
}

// checkNext is check where nobody waits for an answer, as within a scrub: it tries again where a
// pin cannot be looked at. While the node is away that is so of all pins: it waits for the node,
// and says so once. A node that is there may fail for one pin every time; that is tried a few
// times, and when it does so for several in a row, the next are tried once.
func (s *Scrubber) checkNext(ctx context.Context, key string, from uint64, pace func(context.Context, int, uint64) error) (lost bool, err error) {
	tries := 0
	for told := false; ; told = true {
		lost, cannot, err := s.check(ctx, key, from, func(ctx context.Context, blocks int, bytes uint64) error {
			from += uint64(blocks)
			return pace(ctx, blocks, bytes)
		})
		if cannot == nil || ctx.Err() != nil {
			s.failing.Store(0)
			return lost, err
		}
		away := errors.Is(cannot, api.ErrNodeAway)
		if at, err := cid.Cast([]byte(key)); err == nil && !told {
			s.logger.Warn("a pin cannot be looked at now", "cid", at, "err", cannot, "waits_for_the_node", away)
		}
		wait, most := lookAgain, pinTries // by then the node knows whether it is away, and other trouble may have passed
		if s.failing.Load() >= pinTries {
			wait, most = time.Second, 1
		}
		backoff.Sleep(ctx, wait)
		if _, gone := s.node.RepoID(ctx); gone != nil {
			continue
		}
		if tries++; tries >= most {
			s.failing.Add(1)
			return lost, err
		}
	}
}
