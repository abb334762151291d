package tenantfault

import (
	"iter"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
)

// stepSize is how many replicas a step examines. It bounds what failing pins add to a peer's report.
const stepSize = 256

// Tracker lists the statuses of this peer's replicas in CID order.
type Tracker interface {
	StatusAll(api.StatusQuery) iter.Seq2[api.PinInfo, error]
}

// tally counts the replicas of one pass.
type tally struct {
	failed, unusable uint64 // that concern the cluster
	stalled          uint64 // of tenants, and still being fetched
}

// Counter divides this peer's failing replicas between the tenants and the cluster. It examines them in
// repeated passes, and a new failure counts for the cluster once a pass has reached it. It is safe for
// concurrent use.
type Counter struct {
	pinset  Pinset
	tracker Tracker

	mu            sync.Mutex
	after         api.Cid // where the current pass continues
	last, current tally
}

// NewCounter returns a Counter of the tracker's replicas.
func NewCounter(pinset Pinset, tracker Tracker) *Counter {
	return &Counter{pinset: pinset, tracker: tracker}
}

// Step examines the next replicas.
func (c *Counter) Step() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.pinset.HasClaims() {
		c.after, c.last, c.current = api.Cid{}, tally{}, tally{}
		return
	}
	examined := 0
	for info, err := range c.tracker.StatusAll(api.StatusQuery{Filter: api.StatusPinError | api.StatusPinning, After: c.after, Limit: stepSize}) {
		if err != nil {
			return // the tracker reports errors of its store
		}
		if examined, c.after = examined+1, info.Cid; info.Status == api.StatusPinError || info.Reason != "" {
			c.count(info)
		}
	}
	if examined < stepSize {
		c.after, c.last, c.current = api.Cid{}, c.current, tally{}
	}
}

func (c *Counter) count(info api.PinInfo) {
	claims, err := c.pinset.ClaimsOn(info.Cid.Cid)
	switch tenant, failed := err == nil && replica(claims, info.PinInfoShort), info.Status == api.StatusPinError; {
	case tenant && !failed:
		c.current.stalled++
	case !tenant && failed:
		if c.current.failed++; info.ErrorCode == api.CodeInvalid {
			c.current.unusable++
		}
	}
}

// Tenants returns the tenants' part of the given numbers of replicas: of those with the status pin_error, and
// of those with the status pinning, where it counts the fetches that find nothing.
func (c *Counter) Tenants(all map[api.TrackerStatus]uint64) map[api.TrackerStatus]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := map[api.TrackerStatus]uint64{api.StatusPinError: 0, api.StatusPinning: min(all[api.StatusPinning], c.last.stalled)}
	if failed := all[api.StatusPinError]; c.pinset.HasClaims() {
		out[api.StatusPinError] = failed - min(failed, max(c.last.failed, c.current.failed))
	}
	return out
}

// Mark sets Tenant in the tracker's alert about unusable content, if all of that is the tenants'.
func (c *Counter) Mark(conditions []api.Condition) []api.Condition {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range conditions {
		if conditions[i].Name == api.AlertPinsUnusable {
			conditions[i].Tenant = c.pinset.HasClaims() && c.last.unusable+c.current.unusable == 0
		}
	}
	return conditions
}
