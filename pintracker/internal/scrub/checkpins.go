package scrub

import (
	"context"
	"fmt"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

var errPinGone = api.Errorf(api.CodeNotFound, "the IPFS node has lost this pin; fetching its blocks again").
	Because(api.ReasonIncomplete)

// CheckPins checks that the node still has the pins that follow the key after, without reading
// blocks. It stops at the time until or on a node error, and returns the key to resume after, or
// nil if it finished.
func (s *Scrubber) CheckPins(ctx context.Context, after string, until time.Time) (*string, error) {
	for ctx.Err() == nil && time.Now().Before(until) {
		page, err := s.records.Pinned(after)
		if err != nil || len(page) == 0 {
			return nil, err
		}
		cids := make([]cid.Cid, len(page))
		for i, pin := range page {
			if cids[i], err = cid.Cast([]byte(pin.Key)); err != nil {
				return nil, fmt.Errorf("corrupt status record: invalid CID %x: %w", pin.Key, err)
			}
		}
		kept, err := s.node.Kept(ctx, cids)
		if err != nil {
			if ctx.Err() == nil {
				s.logger.Warn("cannot query the pins of the IPFS node", "err", err, "next_try", retryDelay)
			}
			break
		}
		for i, pin := range page {
			if !kept[i] {
				if _, err := s.records.MarkLost(pin.Key, pin.Since, errPinGone); err != nil {
					return nil, err
				}
			}
		}
		after = page[len(page)-1].Key
	}
	return &after, nil
}

// ResumeCheckPins continues CheckPins until it has finished. after may be nil.
func (s *Scrubber) ResumeCheckPins(ctx context.Context, after *string) (err error) {
	for after != nil {
		if after, err = s.CheckPins(ctx, *after, time.Now().Add(time.Hour)); err != nil {
			return err
		}
		if after != nil && !backoff.Sleep(ctx, retryDelay) {
			return nil
		}
	}
	return nil
}
