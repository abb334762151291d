package pintracker

import (
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	maxResumed = 16               // pins that a report names
	resumedFor = 10 * time.Second // how long it names them: several reports, since the leader relays only the latest
)

// Stalls returns the counts of fetches that have stalled and resumed, for this peer's health report.
func (t *Tracker) Stalls() api.Stalls {
	stalls := t.reconciler.resumed.report()
	for _, n := range t.reconciler.outcomes.stats().Failed {
		stalls.Began += n
	}
	stalls.Began += t.workers.parkings.Load()
	return stalls
}

// resumedPins lists the pins that have lately made progress after a stall.
type resumedPins struct {
	mu     sync.Mutex
	count  uint64
	latest []api.Cid
	at     time.Time
}

func (r *resumedPins) add(c api.Cid) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count, r.at = r.count+1, time.Now()
	r.latest = append(r.latest[max(0, len(r.latest)+1-maxResumed):], c)
}

func (r *resumedPins) report() api.Stalls {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.at) >= resumedFor {
		r.latest = nil
	}
	return api.Stalls{Resumed: r.count, Latest: slices.Clone(r.latest)}
}

// progressOf returns the function that records the progress of a fetch. It lists the pin as resumed when a
// block ends a silence, or takes the fetch further than the attempt that failed.
func (f *fetcher) progressOf(o *op) func(blocks, bytes uint64) {
	failed, had := o.rec.Reason != "", o.rec.Blocks
	return func(blocks, bytes uint64) {
		before := o.fetch.blocks.Load()
		resumed := blocks > before && (failed && before <= had && blocks > had || o.fetch.idleFor(time.Now()) >= parkAfter)
		if o.fetch.progress(blocks, bytes); resumed {
			f.reconciler.resumed.add(o.pin.Cid)
		}
	}
}

// hasStalled reports whether the operation's fetch or an earlier attempt has stalled or failed.
func (o *op) hasStalled() bool { return o.rec.Reason != "" || o.fetch.everParked.Load() }
