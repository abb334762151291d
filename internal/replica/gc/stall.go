package gc

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

const (
	// fairAttempt is how long all members must have been up before a failed attempt proves that none of
	// them has the blocks. It exceeds the interval at which a fetch queries them again.
	fairAttempt = 30 * time.Second
	// retryGrace is the time allowed for a retry's first block, and for the leader to move a declined pin.
	retryGrace = 10 * time.Second
	// fullAttempts is the number of failures of any kind after which a pin yields to a full disk.
	fullAttempts = 3
	// unplacedAttempts is the same for a build that cannot place its shards. They take two to three minutes.
	unplacedAttempts = 5
	// queuedOnFull is how long a pin waits on a full disk before it counts as out of space.
	queuedOnFull = 2 * time.Minute
)

// absence records when a member was last down.
type absence struct {
	mu   sync.Mutex
	last time.Time
}

func newAbsence() *absence { return &absence{last: time.Now()} }

// sample returns for how long all members have been up.
func (a *absence) sample(views []api.PeerView) (allUp time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// Fetches avoid a sick member, so their failure says little about its blocks.
	absent := func(v api.PeerView) bool { return v.Sick != nil || v.State != api.PeerUp && v.State != api.PeerSuspect }
	if len(views) == 0 || slices.ContainsFunc(views, absent) {
		a.last = time.Now()
	}
	return time.Since(a.last)
}

// stallChecker decides whether incomplete pins have stalled, from one snapshot of the cluster.
type stallChecker struct {
	views map[string]api.PeerView // by peer ID as text
	allUp time.Duration
	full  func() bool // a local pin waits for space that only GC can free

	// short says that the disk is nearly full, which is the only reason to give a pin up without evidence.
	short    bool
	rootless map[cid.Cid]bool // if short, the pins whose root is on no member that answers

	unplaced map[cid.Cid]bool // the coded shards that no member holds or can take
}

func newStallChecker(absent *absence, views []api.PeerView, tracker Tracker) *stallChecker {
	j := &stallChecker{views: map[string]api.PeerView{}, allUp: absent.sample(views)}
	for _, view := range views {
		j.views[view.Report.Peer.String()] = view
	}
	j.full = sync.OnceValue(func() bool {
		for info, err := range tracker.StatusAll(api.StatusQuery{Filter: api.StatusPinError}) {
			if err == nil && info.ErrorCode == api.CodeNoSpace && info.NextAttempt != nil {
				return true
			}
		}
		return false
	})
	return j
}

// update marks an incomplete pin as stalled if it has stalled on every holder, or yields to a full disk.
func (j *stallChecker) update(e *entry, pin api.Pin, reports copies.Reports) {
	var working, unknown string
	var blocks uint64
	e.failed = false
	if (copies.Summary{Reports: reports, Pin: pin}).Oversized() || j.unplaced[pin.Cid.Cid] || j.short && j.rootless[pin.Cid.Cid] {
		e.stalled = true
		return
	}
	answered, returning, active, builder := false, false, false, layout.Of(pin).Builder(reports)
	for _, holder := range reports.Holders() {
		status, view := holder.PinInfoShort, j.views[holder.Peer]
		if holder.State() == copies.Releasing {
			continue
		}
		if blocks = max(blocks, status.Blocks); holder.State() == copies.Unreachable {
			unknown, returning = status.PeerName+" does not answer", returning || !view.State.Lost()
			continue
		}
		switch answered = true; {
		case builder != "" && holder.Peer != builder: // it only waits
		case builder != "" && status.Reason.NoCapacity() && holder.State() == copies.Failed && j.allUp >= fairAttempt:
			// Its shards may fit only after GC on other peers. That may remove blocks that it needs, so it first retries.
			if status.AttemptCount < unplacedAttempts && status.NextAttempt != nil {
				working, active = "waiting for space or peers for its shards on "+status.PeerName, true
			}
		case !j.stalledOn(view, status, e):
			working = status.Status.String() + " on " + status.PeerName
			active = active || status.Status != api.StatusPinError
		}
	}
	if !answered && unknown == "" {
		unknown = "no member holds it"
	}
	if j.short && (answered || !returning) {
		unknown = ""
	}
	e.why = cmp.Or(working, unknown)
	e.stalled, e.blocks, e.failed = e.why == "", max(e.blocks, blocks), working != "" && !active
}

// stalledOn reports whether a pin has stalled on one holder. A first attempt, however slow or long
// queued, has not stalled unless the disk is full.
func (j *stallChecker) stalledOn(holder api.PeerView, status api.PinInfoShort, before *entry) bool {
	age := ageOf(holder, status)
	failed := status.Status == api.StatusPinError
	switch {
	case failed && status.NextAttempt == nil: // the holder has given up
		return status.ErrorCode == api.CodeNoSpace || age.Abs() >= retryGrace
	case failed && status.ErrorCode == api.CodeInvalid:
		return true
	case j.short && status.AttemptCount >= fullAttempts && status.ErrorCode != api.CodeNoSpace && !advances(holder, status, before):
		return true
	case status.ErrorCode == api.CodeNoSpace && status.Status != api.StatusPinning:
		return j.full()
	case status.AttemptCount == 0:
		return status.Status == api.StatusPinQueued && holder.Report.FreeBytes < minFree && age >= queuedOnFull && j.full()
	case status.Reason != api.ReasonNoProviders && status.Reason != api.ReasonNoProgress && status.Reason != api.ReasonIncomplete:
		return false // the holder failed or a member did not answer; the content may still be available
	case before.stalled && status.Blocks <= before.blocks:
		return true
	case failed:
		return max(age, 0)+fairAttempt <= j.allUp
	}
	return j.searching(holder, status)
}

// advances reports whether an attempt is running and has lately begun or counted a block. A retry counts the local
// blocks again, so a pin that has stalled must also get further than before.
func advances(holder api.PeerView, status api.PinInfoShort, before *entry) bool {
	limit := retryGrace
	if status.LastBlockAt != nil && !status.LastBlockAt.Before(status.Timestamp) {
		limit, status.Timestamp = fairAttempt, *status.LastBlockAt
	}
	return status.Status == api.StatusPinning && ageOf(holder, status) < limit && (!before.stalled || status.Blocks > before.blocks)
}

// searching reports whether a running attempt has received no block although all members are up
// and the holder reaches them.
func (j *stallChecker) searching(holder api.PeerView, status api.PinInfoShort) bool {
	received := status.LastBlockAt != nil && !status.LastBlockAt.Before(status.Timestamp)
	return status.Status == api.StatusPinning && !received && ageOf(holder, status) >= retryGrace && j.allUp >= fairAttempt &&
		!slices.ContainsFunc(holder.Report.Conditions, func(c api.Condition) bool { return c.Name == api.AlertLink })
}

func ageOf(holder api.PeerView, status api.PinInfoShort) time.Duration {
	if wall := holder.Report.Wall; !wall.IsZero() {
		return wall.Add(holder.Silent).Sub(status.Timestamp) // compute the age on the holder's own clock
	}
	return time.Since(status.Timestamp)
}
