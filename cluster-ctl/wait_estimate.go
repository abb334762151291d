package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/pinwait"
)

const (
	// A pin's size is requested after sizeDelay, so that short waits cost no request, and at most sizeAttempts times.
	sizeDelay    = time.Second
	sizeInterval = 10 * time.Second
	sizeAttempts = 3
	// The time left follows from the rate in the last rateWindow. It needs rateDelay of samples, and is not shown
	// after rateDelay without a byte.
	rateWindow = 20 * time.Second
	rateDelay  = 3 * time.Second
	// maxTimeLeft hides the estimates for absurd sizes.
	maxTimeLeft = 100 * 24 * time.Hour
)

// waitEstimate says how much of a pin has been fetched, and how long the rest may take. The total is what the root
// block declares. That counts a repeated block each time, and may be untrue.
type waitEstimate struct {
	pin  pinwait.Pin
	stat func(context.Context, string) (api.Entry, error)

	total    uint64 // 0: unknown
	attempts int
	nextStat time.Time
	answer   chan uint64 // of the request in progress, or nil
	samples  []byteSample
}

type byteSample struct {
	at    time.Time
	bytes uint64
}

// estimates reports whether a terminal shows the wait for an entire DAG.
func (p *program) estimates(pin api.Pin, w waitOptions) bool {
	return p.Draws() && w.target == api.StatusPinned && pin.Mode.MaxDepth() < 0
}

// describe takes the next status, and returns at most one line. It never waits for a request, which ends with ctx.
func (e *waitEstimate) describe(ctx context.Context, info api.GlobalPinInfo) []string {
	bytes := awaitedBytes(info, e.pin.Limit)
	if bytes == 0 { // the root may not have arrived
		return nil
	}
	e.learnTotal(ctx)
	rate := e.rateAt(bytes)
	if bytes >= e.total {
		return nil
	}
	line := fmt.Sprintf("%s of about %s (%d%%)", humanize.IBytes(bytes), humanize.IBytes(e.total), min(int(100*float64(bytes)/float64(e.total)), 99))
	if seconds := float64(e.total-bytes) / rate; seconds < maxTimeLeft.Seconds() { // without a rate it is infinite
		line += ", about " + roughly(time.Duration(seconds*float64(time.Second))) + " left"
	}
	return []string{line}
}

// awaitedBytes returns the bytes on the peer that is likely to end the wait, or 0 if that is not fetching.
func awaitedBytes(info api.GlobalPinInfo, limit int) uint64 {
	var fetching []uint64
	reports := copies.In(info)
	for _, holder := range reports.Holders() {
		if holder.State() == copies.Fetching {
			fetching = append(fetching, holder.Bytes)
		}
	}
	if limit <= 0 || limit > reports.Total() {
		limit = reports.Total()
	}
	if needed := limit - reports.Count(copies.Holder.Finished); needed > 0 && needed <= len(fetching) {
		slices.Sort(fetching)
		return fetching[len(fetching)-needed]
	}
	return 0
}

// learnTotal ignores errors: an older peer lacks the route, and the root of a sharded pin is readable only later.
func (e *waitEstimate) learnTotal(ctx context.Context) {
	select {
	case e.total = <-e.answer:
		e.answer = nil
	default:
	}
	now := time.Now()
	if e.nextStat.IsZero() {
		e.nextStat = now.Add(sizeDelay)
	}
	if e.total > 0 || e.answer != nil || e.attempts == sizeAttempts || now.Before(e.nextStat) {
		return
	}
	answer := make(chan uint64, 1)
	e.answer, e.attempts, e.nextStat = answer, e.attempts+1, now.Add(sizeInterval)
	go func() {
		entry, _ := e.stat(ctx, e.pin.Cid.String()) // for other types than UnixFS, it has the size of the root alone
		answer <- entry.Size
	}()
}

// rateAt records a sample, and returns the recent bytes per second, or 0.
func (e *waitEstimate) rateAt(bytes uint64) float64 {
	now := time.Now()
	if n := len(e.samples); n > 0 && bytes < e.samples[n-1].bytes { // another peer, or another attempt
		e.samples = nil
	}
	if n := len(e.samples); n == 0 || bytes > e.samples[n-1].bytes {
		e.samples = append(e.samples, byteSample{now, bytes})
	}
	for len(e.samples) > 2 && now.Sub(e.samples[1].at) >= rateWindow {
		e.samples = e.samples[1:]
	}
	first, last := e.samples[0], e.samples[len(e.samples)-1]
	if now.Sub(first.at) < rateDelay || now.Sub(last.at) >= rateDelay {
		return 0
	}
	return float64(bytes-first.bytes) / now.Sub(first.at).Seconds()
}

// roughly rounds a duration up to seconds, minutes or hours.
func roughly(d time.Duration) string {
	unit, name := time.Hour, "h"
	if d < 2*time.Minute {
		unit, name = time.Second, "s"
	} else if d < 2*time.Hour {
		unit, name = time.Minute, "m"
	}
	return fmt.Sprint(int64(max((d+unit-1)/unit, 1)), name)
}
