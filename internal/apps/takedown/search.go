package takedown

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
)

const (
	maxSearches = 2 // on one peer; others wait
	maxWalks    = 4 // pins that a search reads at once
	// pageSize is the number of pins that are listed at once, so that a long search keeps no iterator of the pinset open.
	pageSize = 256
	// reportInterval keeps proxies from closing the connection while nothing is found.
	reportInterval = time.Second
	// maxReportClaims limits the length of a line of the response.
	maxReportClaims = 100
)

// outcome is the result of searching one pin, or marks the end of a page.
type outcome struct {
	pin     api.Cid
	pageEnd bool // all pins up to this one have had their outcome
	claims  []api.Claimant
	err     error
}

// search walks every pin, because no index leads from a block to its pins.
func (s *Service) search(ctx context.Context, req ops.SearchClaimsRequest) iter.Seq2[api.ClaimSearch, error] {
	return func(yield func(api.ClaimSearch, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		outcomes := make(chan outcome)
		var failure error
		go func() {
			defer close(outcomes)
			failure = cmp.Or(s.searchPages(ctx, req, outcomes), ctx.Err())
		}()
		defer func() {
			cancel()
			for range outcomes { // until the walks have ended
			}
		}()
		ticker := time.NewTicker(reportInterval)
		defer ticker.Stop()
		total := api.ClaimSearch{After: req.After}
		for more := yield(total, nil); more; {
			select {
			case <-ticker.C:
				more = yield(total, nil)
			case o, running := <-outcomes:
				if !running {
					total.Done = failure == nil
					yield(total, failure)
					return
				}
				more = ctx.Err() != nil || o.report(&total, yield)
			}
		}
	}
}

// report adds o to total, and yields what the client must know at once.
func (o outcome) report(total *api.ClaimSearch, yield func(api.ClaimSearch, error) bool) (more bool) {
	if o.pageEnd {
		if total.Failed == 0 {
			total.After = o.pin
		}
		return true
	}
	total.Searched++
	for claims := range slices.Chunk(o.claims, maxReportClaims) {
		report := *total
		if report.Claims = claims; !yield(report, nil) {
			return false
		}
	}
	if api.CodeOf(o.err) == api.CodeNotFound {
		total.Partial++
	} else if o.err != nil {
		total.Failed++
		report := *total
		report.Problem = fmt.Sprintf("%s: %v", o.pin, o.err)
		return yield(report, nil)
	}
	return true
}

func (s *Service) searchPages(ctx context.Context, req ops.SearchClaimsRequest, outcomes chan<- outcome) error {
	select {
	case s.searches <- struct{}{}:
		defer func() { <-s.searches }()
	case <-ctx.Done():
	}
	for after := req.After; ctx.Err() == nil; {
		page, start := make(chan api.Pin, pageSize), after
		for pin, err := range s.deps.Pinset.Select(ctx, api.PinFilter{After: after, Limit: pageSize}) {
			if err != nil {
				return err
			}
			if after = pin.Cid; !layout.Of(pin).IsPart() { // the walk of its pin reads a shard
				page <- pin
			}
		}
		if close(page); after == start {
			break
		}
		var walks sync.WaitGroup
		for range maxWalks {
			walks.Go(func() {
				for pin := range page {
					claims, err := s.searchPin(ctx, pin, req.Cid)
					outcomes <- outcome{pin: pin.Cid, claims: claims, err: err}
				}
			})
		}
		walks.Wait()
		outcomes <- outcome{pin: after, pageEnd: true}
	}
	return nil
}

// searchPin returns the claims on a pin that keep a block below its root. A claim may keep less than its pin.
func (s *Service) searchPin(ctx context.Context, pin api.Pin, block api.Cid) (found []api.Claimant, _ error) {
	if bytes.Equal(pin.Cid.Hash(), block.Hash()) {
		return nil, nil
	}
	if inside, err := s.deps.Content.Contains(ctx, pin.Cid, pin.Mode.MaxDepth(), block); !inside {
		return nil, err
	}
	claims, failure := s.claimsOn(pin.Cid.Cid)
	within := map[int]bool{pin.Mode.MaxDepth(): true}
	for _, claim := range claims {
		depth := claim.Options.Mode.MaxDepth()
		if _, known := within[depth]; !known {
			inside, err := s.deps.Content.Contains(ctx, pin.Cid, depth, block)
			within[depth], failure = inside, cmp.Or(failure, err)
		}
		if within[depth] {
			found = append(found, containing(claim))
		}
	}
	return found, failure
}
