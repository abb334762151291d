package gc

import (
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/layout"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
)

const (
	// absentLimit is how long GC waits for a member that is down or unresponsive.
	absentLimit = time.Hour
	// fairAttempt is how long all members must have been up before a failed attempt proves that none of
	// them has the blocks. It exceeds the interval at which a fetch queries them again.
	fairAttempt = 30 * time.Second
	// retryGrace is the time allowed for a retry's first block, and for the leader to move a declined pin.
	retryGrace = 10 * time.Second
	// stallAttempts is the number of failures of any kind after which a pin counts as stalled. They
	// take over three hours.
	stallAttempts = 12
	// unplacedAttempts is the same for a build that cannot place its shards. They take two to three minutes.
	unplacedAttempts = 5
	// queuedOnFull is how long a pin waits on a full disk before it counts as out of space.
	queuedOnFull = 2 * time.Minute
)

// absence records when members were down.
type absence struct {
	mu    sync.Mutex
	since map[peer.ID]time.Time // for members that are down now
	last  time.Time             // when a member was last seen down for less than absentLimit
}

func newAbsence() *absence { return &absence{since: map[peer.ID]time.Time{}, last: time.Now()} }

// sample records which members are down. It returns those that have been down for absentLimit or
// longer, and for how long all the others have been up.
func (a *absence) sample(views []api.PeerView) (lost map[peer.ID]bool, allUp time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now, since, lost := time.Now(), map[peer.ID]time.Time{}, map[peer.ID]bool{}
	if len(views) == 0 {
		a.last = now
	}
	for _, view := range views {
		if view.Sick != nil { // fetches avoid it, so their failure says little about its blocks
			a.last = now
		}
		if view.State == api.PeerUp || view.State == api.PeerSuspect {
			continue
		}
		id := view.Report.Peer
		if since[id] = a.since[id]; since[id].IsZero() {
			since[id] = now.Add(-view.Silent)
		}
		// PeerUnknown means that this peer has no leader, so it may itself be the absent one.
		if lost[id] = view.State != api.PeerUnknown && now.Sub(since[id]) >= absentLimit; !lost[id] {
			a.last = now
		}
	}
	a.since = since
	return lost, now.Sub(a.last)
}

// stallChecker decides whether incomplete pins have stalled, from one snapshot of the cluster.
type stallChecker struct {
	views map[string]api.PeerView // by peer ID as text
	lost  map[peer.ID]bool
	now   time.Time // by the agreed clock
	allUp time.Duration
	full  func() bool // a local pin waits for space that only GC can free
}

func newStallChecker(absent *absence, views []api.PeerView, tracker Tracker) *stallChecker {
	j := &stallChecker{views: map[string]api.PeerView{}}
	j.lost, j.allUp = absent.sample(views)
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

// update marks an incomplete pin as stalled if it has stalled on every holder.
func (j *stallChecker) update(e *entry, pin api.Pin, reports copies.Reports) {
	var working, unknown string
	var blocks uint64
	holders := 0
	e.empty, e.failed = false, false
	if (copies.Summary{Reports: reports, Pin: pin}).Oversized() {
		e.stalled = true // no peer will complete it
		return
	}
	searching, active, builder := false, false, layout.Of(pin).Builder(reports)
	for _, holder := range reports.Holders() {
		status, view := holder.PinInfoShort, j.views[holder.Peer]
		if holder.State() == copies.Releasing || holder.Complete() {
			continue
		}
		holders, blocks = holders+1, max(blocks, status.Blocks)
		switch {
		case holder.State() == copies.Unreachable:
			if !j.lost[view.Report.Peer] {
				unknown = status.PeerName + " does not answer"
			}
		case builder != "" && holder.Peer != builder: // it only waits
		case builder != "" && status.Reason.NoCapacity() && holder.State() == copies.Failed && j.allUp >= fairAttempt:
			// Its shards may fit only after GC on other peers. That may remove blocks that it needs, so it first retries.
			if status.AttemptCount < unplacedAttempts && status.NextAttempt != nil {
				working, active = "waiting for space or peers for its shards on "+status.PeerName, true
			}
		case !j.stalledOn(view, status, e):
			working = status.Status.String() + " on " + status.PeerName
			active = active || status.Status != api.StatusPinError
			searching = searching || j.searching(view, status)
		}
	}
	if holders == 0 {
		unknown = "no member holds it"
	}
	if working != "" || unknown == "" {
		e.unknown = time.Time{}
	} else if e.unknown.IsZero() {
		e.unknown = time.Now()
	}
	if e.why = working; working == "" && unknown != "" && time.Since(e.unknown) < absentLimit {
		e.why = unknown
	}
	e.stalled, e.blocks = e.why == "", max(e.blocks, blocks)
	e.empty, e.failed = searching && unknown == "" && e.blocks == 0, working != "" && !active
}

// stalledOn reports whether a pin has stalled on one holder. A first attempt, however slow or long
// queued, has not stalled unless the disk is full.
func (j *stallChecker) stalledOn(holder api.PeerView, status api.PinInfoShort, before *entry) bool {
	age := ageOf(holder, status)
	failed := status.Status == api.StatusPinError
	switch {
	case failed && status.NextAttempt == nil: // the holder has given up
		return status.ErrorCode == api.CodeNoSpace || age.Abs() >= retryGrace
	case failed && (status.ErrorCode == api.CodeInvalid || status.AttemptCount >= stallAttempts && status.ErrorCode != api.CodeNoSpace):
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

// searching reports whether a running attempt has received no block although all members are up
// and the holder reaches them.
func (j *stallChecker) searching(holder api.PeerView, status api.PinInfoShort) bool {
	received := status.LastBlockAt != nil && !status.LastBlockAt.Before(status.Timestamp)
	return status.Status == api.StatusPinning && !received && ageOf(holder, status) >= retryGrace && j.allUp >= fairAttempt &&
		!slices.ContainsFunc(holder.Report.Conditions, func(c api.Condition) bool { return c.Name == api.AlertLink })
}

// lostHolderAtOnce reports whether a holder has been silent since before a pin was accepted and got its first copy.
// Repair will then make the second one.
func (j *stallChecker) lostHolderAtOnce(pin api.Pin, reports copies.Reports) bool {
	began := pin.Timestamp
	for _, h := range reports.Holders() {
		copied := j.now.Add(-ageOf(j.views[h.Peer], h.PinInfoShort))
		if h.Complete() && copied.Before(began) { // a later request has only changed its options
			began = copied
		}
	}
	return reports.Any(func(h copies.Holder) bool { return h.State() == copies.Unreachable && j.silentSince(h.Peer, began) })
}

// silentSince reports whether the last report of a member is older than an agreed time. Either sign counts, because
// the member's clock may be ahead, and the view may be a few seconds old.
func (j *stallChecker) silentSince(member string, at time.Time) bool {
	view := j.views[member]
	return view.Silent > j.now.Sub(at) || !view.Report.Wall.IsZero() && view.Report.Wall.Before(at)
}

func ageOf(holder api.PeerView, status api.PinInfoShort) time.Duration {
	if wall := holder.Report.Wall; !wall.IsZero() {
		return wall.Add(holder.Silent).Sub(status.Timestamp) // compute the age on the holder's own clock
	}
	return time.Since(status.Timestamp)
}
