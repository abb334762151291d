package pintracker

import "github.com/holdfast-ipfs/holdfast/api"

// Stats holds the tracker's current gauges and its counters since New.
type Stats struct {
	Pins     map[api.TrackerStatus]uint64 // this peer's pins by status, including zero counts
	Parked   int                          // fetches that are currently receiving no blocks
	Workers  int                          // current number of workers for multi-block pins
	Pinned   uint64
	Unpinned uint64
	Failed   map[api.PinReason]uint64 // failed pin and unpin attempts
}

var statuses = [...]api.TrackerStatus{api.StatusPinned, api.StatusPinning, api.StatusPinQueued, api.StatusPinError,
	api.StatusUnpinning, api.StatusUnpinQueued, api.StatusUnpinError}

// Stats returns a snapshot without disk access. The counters are read first, so every counted
// operation also shows in Pins.
func (t *Tracker) Stats() Stats {
	out := t.reconciler.outcomes.stats()
	out.Parked, out.Workers, out.Pins = t.workers.parkedCount(), t.workers.size(), map[api.TrackerStatus]uint64{}
	for _, status := range statuses {
		out.Pins[status] = t.reconciler.store.Count(status)
	}
	return out
}

// Counts returns the non-zero record counts by status, without disk access.
func (t *Tracker) Counts() map[api.TrackerStatus]uint64 {
	out := map[api.TrackerStatus]uint64{}
	for _, status := range statuses {
		if n := t.reconciler.store.Count(status); n > 0 {
			out[status] = n
		}
	}
	return out
}

// Queued returns the number of pins that are queued or in progress. Failed pins that wait for a
// retry do not count.
func (t *Tracker) Queued() uint64 { return t.reconciler.queued() }

// Known returns the number of pins allocated to this peer, as far as it has read the pinset.
func (t *Tracker) Known() uint64 {
	return t.reconciler.store.Count(api.StatusPinned | api.StatusPinning | api.StatusPinQueued | api.StatusPinError)
}

// Looked returns the pinset index up to which the records match the pinset. It returns 0 until the
// full diff after the start of Run, or after a gap in the change feed, has finished.
func (t *Tracker) Looked() uint64 { return t.follower.reconciledIndex() }

func (r *reconciler) queued() uint64 { return r.store.Count(api.StatusPinQueued | api.StatusPinning) }
