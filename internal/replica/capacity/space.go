package capacity

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// gcTimeout is how long partial pins wait for a GC to free space. A node without garbage runs none.
	gcTimeout = 30 * time.Minute
	// retryNote ends the error message of every abandoned pin.
	retryNote = ". Its partial data was released; the pin is retried automatically when there is enough space"
)

// spaceManager decides which partial pins to abandon and when to retry them. It leaves GC to the
// node. It is not safe for concurrent use.
type spaceManager struct {
	deps Deps

	gcRuns       uint64    // GC runs at the last check
	waitingSince time.Time // since when partial pins have waited for space, or when one was last abandoned
	lastWaiting  time.Time // the last check that saw such pins
	collectedAt  time.Time // wall time of the first check after a GC since waitingSince; zero if none
	hasGarbage   bool      // a pin was abandoned since the last GC
	baseline     uint64    // free bytes after the abandoned data was collected, or when a pin that seemed too large was last retried

	needs    map[cid.Cid]need // free space that each abandoned pin needs
	retrying []cid.Cid        // the batch being retried
}

// need is the free space required before a pin is retried.
type need struct {
	bytes uint64
	sized bool // based on the size that a holder reported
}

// needAfterRefusal returns the need of a pin that exceeded the peer's capacity while free bytes were left. Another
// program's file may have been the cause, and an attempt fetches no leaves, so a hundredth more is worth one.
func needAfterRefusal(info api.PinInfo, free uint64) need {
	return need{free + free/100 + info.Bytes + 1, true}
}

// observe records the free space and whether partial pins are waiting for more.
func (r *spaceManager) observe(free uint64, waiting bool) {
	if waiting {
		if time.Since(r.lastWaiting) > gcTimeout { // start a new wait only after a long gap; a short one may just be a fetch attempt in progress
			r.waitingSince, r.collectedAt = time.Now(), time.Time{}
		}
		r.lastWaiting = time.Now()
	}
	if r.baseline == 0 { // just started: data abandoned earlier is already gone
		r.baseline = max(free, 1)
	}
	count := r.deps.GCRuns()
	if count == r.gcRuns {
		return
	}
	if r.gcRuns = count; r.hasGarbage {
		r.hasGarbage, r.baseline = false, max(free, 1)
	}
	if r.collectedAt.IsZero() {
		r.collectedAt = r.deps.Wall()
	}
}

// abandonLargest abandons the largest partial pin that has failed again since a GC. That may free
// enough for the others, so the next is abandoned only after another GC. A pin that was once
// complete on this peer is never abandoned.
func (r *spaceManager) abandonLargest(partial []api.PinInfo) (*api.PinInfo, error) {
	late := time.Since(r.waitingSince) > gcTimeout
	slices.SortFunc(partial, func(a, b api.PinInfo) int { return cmp.Compare(b.Bytes, a.Bytes) })
	for i, info := range partial {
		if !late && (r.collectedAt.IsZero() || !info.Timestamp.After(r.collectedAt)) {
			continue
		}
		given, err := r.deps.GiveUp(info.Cid.Cid, "this peer has too little free space for the pin"+retryNote)
		if err != nil {
			return nil, err
		}
		if given {
			r.waitingSince, r.collectedAt, r.hasGarbage = time.Now(), time.Time{}, true
			r.deps.NoteGarbage()
			return &partial[i], nil
		}
	}
	return nil, nil
}

// retryAbandoned retries as many abandoned pins as fit together, and no others until those are
// pinned or have failed.
func (r *spaceManager) retryAbandoned(ctx context.Context, idle []api.PinInfo, free uint64) error {
	r.retrying = slices.DeleteFunc(r.retrying, func(c cid.Cid) bool {
		now, known, err := r.deps.Status(c)
		return err == nil && (!known || !now.Status.Match(api.StatusPinQueued|api.StatusPinning))
	})
	if len(r.retrying) > 0 {
		return nil
	}
	if len(r.needs) > 2*len(idle)+1024 {
		clear(r.needs) // most entries are stale: their pins were completed or removed
	}
	var smallest *api.PinInfo // of the pins that do not fit
	left := free
	for i, info := range idle {
		if info.ErrorCode != api.CodeNoSpace {
			continue
		}
		if ctx.Err() != nil {
			return nil
		}
		bytes := r.needOf(ctx, info, free)
		if bytes > left {
			if smallest == nil || bytes < r.needOf(ctx, *smallest, 0) {
				smallest = &idle[i]
			}
			continue
		}
		left -= bytes
		if err := r.retry(info.Cid.Cid, bytes); err != nil {
			return err
		}
		if info.Limit != 0 { // the next refusal sets it
			delete(r.needs, info.Cid.Cid)
		}
	}
	// A pin may need less than its size if it shares blocks with others. So retry the smallest whenever
	// the free space has grown by a quarter.
	if len(r.retrying) > 0 || smallest == nil || free <= r.baseline+r.baseline/4 {
		return nil
	}
	r.baseline = free
	r.retrying = append(r.retrying, smallest.Cid.Cid) // unlike retry, this does not raise the pin's estimated need
	_, err := r.deps.Retry(smallest.Cid.Cid)
	return err
}

// retry queues a pin, and raises its estimate by a quarter in case it fails again.
func (r *spaceManager) retry(c cid.Cid, bytes uint64) error {
	r.needs[c] = need{bytes + bytes/4, r.needs[c].sized}
	r.retrying = append(r.retrying, c)
	_, err := r.deps.Retry(c)
	return err
}

// needOf returns the free space that a pin needs: based on its size if a holder knows it, otherwise
// more than this peer had fetched. Holders are queried once, when the pin might fit.
func (r *spaceManager) needOf(ctx context.Context, info api.PinInfo, free uint64) uint64 {
	known, queried := r.needs[info.Cid.Cid]
	if !queried && info.Limit != 0 { // it exceeds the peer's capacity, which has to grow first
		known = needAfterRefusal(info, free)
		r.needs[info.Cid.Cid] = known
	} else if !queried && info.Bytes < free {
		if size := r.deps.Size(ctx, info.Cid); size > 0 {
			known = need{(&allocator.Request{Bytes: size}).Room(), true}
		}
		r.needs[info.Cid.Cid] = known
	}
	if known.sized {
		return known.bytes
	}
	return max(known.bytes, (&allocator.Request{Bytes: info.Bytes, More: true}).Room())
}
