package scrub

import (
	"context"
	"fmt"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

var errPinGone = api.Errorf(api.CodeNotFound, "the IPFS node does not have its pin any more: its blocks are looked for and fetched again").
	Because(api.ReasonIncomplete)

// Survey looks for the node's own pins, and at no blocks, behind a CID and until
// the given time. It returns where it stopped; nil: it is through.
func (s *Scrubber) Survey(ctx context.Context, after string, until time.Time) (*string, error) {
	for ctx.Err() == nil && time.Now().Before(until) {
		page, err := s.ledger.Pinned(after)
		if err != nil || len(page) == 0 {
			return nil, err
		}
		cids := make([]cid.Cid, len(page))
		for i, pin := range page {
			if cids[i], err = cid.Cast([]byte(pin.Key)); err != nil {
				return nil, fmt.Errorf("status record of no CID %x: %w", pin.Key, err)
			}
		}
		kept, err := s.node.Kept(ctx, cids)
		if err != nil {
			if ctx.Err() == nil {
				s.logger.Warn("the IPFS node cannot be asked for its pins", "err", err, "next_try", lookAgain)
			}
			break
		}
		for i, pin := range page {
			if !kept[i] {
				if _, err := s.ledger.Lose(pin.Key, pin.Since, errPinGone); err != nil {
					return nil, err
				}
			}
		}
		after = page[len(page)-1].Key
	}
	return &after, nil
}

// SurveyRest goes on with a survey until it is through.
func (s *Scrubber) SurveyRest(ctx context.Context, after *string) (err error) {
	for after != nil {
		if after, err = s.Survey(ctx, *after, time.Now().Add(time.Hour)); err != nil {
			return err
		}
		if after != nil && !backoff.Sleep(ctx, lookAgain) {
			return nil
		}
	}
	return nil
}
