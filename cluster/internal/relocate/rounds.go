package relocate

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Delays and priority of the rounds in which repair, drain, rebalance and policy move pins.
const (
	RoundPause    = time.Second      // between two rounds
	RetryDelay    = 15 * time.Second // base delay after a round that failed or was blocked
	MaxRetryDelay = 2 * time.Minute
	pagePause     = 200 * time.Millisecond // between two pages of a background scan
	// LowPriority is added to mover.Task.Live for pins that are not at risk, so that they move last.
	LowPriority = 1000
)

// pageSize is how many pins a scan reads at once. Moving all pins can take hours, and an open
// iterator would hold a snapshot of the pinset for that long.
const pageSize = 1000

// PinsOf lists the pins allocated to the given peers, peer by peer, each pin once.
func (r *Relocator) PinsOf(by []peer.ID) func(context.Context) iter.Seq2[api.Pin, error] {
	return func(ctx context.Context) iter.Seq2[api.Pin, error] {
		return func(yield func(api.Pin, error) bool) {
			for i, id := range by {
				for page, err := range r.Pages(ctx, api.PinFilter{Peer: id}) {
					if err != nil {
						yield(api.Pin{}, err)
						return
					}
					for _, pin := range page {
						if !slices.ContainsFunc(by[:i], pin.AllocatedTo) && !yield(pin, nil) {
							return
						}
					}
				}
			}
		}
	}
}

// Pages lists the pins that match a filter, in pages. Each page overwrites the previous one.
func (r *Relocator) Pages(ctx context.Context, filter api.PinFilter) iter.Seq2[[]api.Pin, error] {
	return func(yield func([]api.Pin, error) bool) {
		page := make([]api.Pin, 0, pageSize)
		for filter.Limit = pageSize; ; {
			page = page[:0]
			for pin, err := range r.State.Select(ctx, filter) {
				if err != nil {
					yield(nil, err)
					return
				}
				page = append(page, pin)
			}
			if len(page) == 0 || !yield(page, nil) || len(page) < pageSize {
				return
			}
			filter.After = page[len(page)-1].Cid
		}
	}
}

// SlowPages is Pages with a pause after each full page, for background scans.
func (r *Relocator) SlowPages(ctx context.Context, filter api.PinFilter) iter.Seq2[[]api.Pin, error] {
	return func(yield func([]api.Pin, error) bool) {
		for page, err := range r.Pages(ctx, filter) {
			if !yield(page, err) {
				return
			}
			if len(page) == pageSize {
				backoff.Sleep(ctx, pagePause)
			}
		}
	}
}

// PlanTimeout limits the computation of a preview, for which a caller is waiting.
const PlanTimeout = 10 * time.Second

// NextOrderTime returns the time at which a rebalance or policy change starts or ends: now in whole
// seconds, but after last, because the start time also serves as its ID.
func NextOrderTime(now, last time.Time) time.Time {
	now = now.UTC().Truncate(time.Second)
	if !now.After(last) {
		return last.Add(time.Second)
	}
	return now
}

// TimeOrNil returns a pointer to t, or nil for the zero time.
func TimeOrNil(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// MaxExamples is how many pins or peers a message or status lists by name.
const MaxExamples = 5

// AndMore returns " and N more" for a list from which n items were left out, or "" if n is 0.
func AndMore(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" and %d more", n)
}
