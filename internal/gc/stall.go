package gc

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// absentLimit is how long a member that is down, or does not answer, is waited for.
	absentLimit = time.Hour
	// fairAttempt is how long all members must have been up when an attempt failed for the failure
	// to show that none of them has the blocks. It is longer than a fetch takes to ask them again.
	fairAttempt = 30 * time.Second
	// briefly is how long a retry gets for its first block, and the leader for moving a pin that
	// its holder declined.
	briefly = 10 * time.Second
	// manyAttempts is how many failures, of any kind, stall a pin. They take more than three hours.
	manyAttempts = 12
	// queuedOnFull is how long a pin waits on a full disk before it counts as lacking space.
	queuedOnFull = 2 * time.Minute
)

// absence remembers when members were down.
type absence struct {
	mu    sync.Mutex
	since map[peer.ID]time.Time // of those that are down now
	last  time.Time             // when one was last seen down, for less than absentLimit
}

func newAbsence() *absence { return &absence{since: map[peer.ID]time.Time{}, last: time.Now()} }

// sample takes a view of the members. It returns those that are no longer waited for, and for how
// long all others have been up.
func (a *absence) sample(views []api.PeerView) (lost map[peer.ID]bool, allUp time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now, since, lost := time.Now(), map[peer.ID]time.Time{}, map[peer.ID]bool{}
	if len(views) == 0 {
		a.last = now
	}
	for _, view := range views {
		if view.State == api.PeerUp || view.State == api.PeerSuspect {
			continue
		}
		id := view.Report.Peer
		if since[id] = a.since[id]; since[id].IsZero() {
			since[id] = now.Add(-view.Silent)
		}
		// A state is unknown while this peer hears no leader: then this peer may be the absent one.
		if lost[id] = view.State != api.PeerUnknown && now.Sub(since[id]) >= absentLimit; !lost[id] {
			a.last = now
		}
	}
	a.since = since
	return lost, now.Sub(a.last)
}

// judge decides whether incomplete pins have stalled, by the state of the cluster at one moment.
type judge struct {
	views map[string]api.PeerView // by the keys of a PeerMap
	lost  map[peer.ID]bool
	allUp time.Duration
	full  func() bool // a pin on this peer waits for space, which only GC can free
}

func newJudge(absent *absence, views []api.PeerView, here Tracker) *judge {
	j := &judge{views: map[string]api.PeerView{}}
	j.lost, j.allUp = absent.sample(views)
	for _, view := range views {
		j.views[view.Report.Peer.String()] = view
	}
	j.full = sync.OnceValue(func() bool {
		for info, err := range here.StatusAll(api.StatusQuery{Filter: api.StatusPinError}) {
			if err == nil && info.ErrorCode == api.CodeNoSpace && info.NextAttempt != nil {
				return true
			}
		}
		return false
	})
	return j
}

// isComplete reports whether some peer has every block of a pin.
func isComplete(info api.GlobalPinInfo) bool {
	for _, short := range info.PeerMap {
		if short.Trusted() == api.StatusPinned {
			return true
		}
	}
	return false
}

// update sets whether an incomplete pin has stalled, which it has when it has on every holder.
func (j *judge) update(e *entry, pin api.Pin, info api.GlobalPinInfo) {
	var working, unknown string
	var blocks uint64
	holders := 0
	e.empty, e.failed = false, false
	searching, active := false, false
	for _, name := range slices.Sorted(maps.Keys(info.PeerMap)) {
		short, view := info.PeerMap[name], j.views[name]
		if short.Status.Match(api.StatusRemote | api.StatusUnpinQueued | api.StatusUnpinning | api.StatusUnpinError | api.StatusUnpinned) {
			continue
		}
		holders, blocks = holders+1, max(blocks, short.Blocks)
		switch {
		case short.ErrorCode == api.CodeTooLarge && isGivenUp(short) && pin.Exceeded(short.Bytes):
			e.stalled = true // it exceeds its own max_size, so no peer will complete it
			return
		case short.Status == api.StatusClusterError:
			if !j.lost[view.Report.Peer] {
				unknown = short.PeerName + " does not answer"
			}
		case !j.stalledOn(view, short, e):
			working = short.Status.String() + " on " + short.PeerName
			active = active || short.Status != api.StatusPinError
			searching = searching || j.searching(view, short)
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

// stalledOn reports whether a pin has stalled on one holder. It has not while it waits for its
// first attempt or that attempt runs, however slowly, unless the disk is full.
func (j *judge) stalledOn(holder api.PeerView, short api.PinInfoShort, before *entry) bool {
	age := ageOf(holder, short)
	failed := short.Status == api.StatusPinError
	switch {
	case failed && short.NextAttempt == nil: // the holder has given up
		return short.ErrorCode == api.CodeNoSpace || age.Abs() >= briefly
	case failed && (short.ErrorCode == api.CodeInvalid || short.AttemptCount >= manyAttempts && short.ErrorCode != api.CodeNoSpace):
		return true
	case short.ErrorCode == api.CodeNoSpace && short.Status != api.StatusPinning:
		return j.full()
	case short.AttemptCount == 0:
		return short.Status == api.StatusPinQueued && holder.Report.FreeBytes < leastFree && age >= queuedOnFull && j.full()
	case short.Reason != api.ReasonNoProviders && short.Reason != api.ReasonNoProgress && short.Reason != api.ReasonIncomplete:
		return false // the holder is at fault, not the content
	case before.stalled && short.Blocks <= before.blocks:
		return true
	case failed:
		return max(age, 0)+fairAttempt <= j.allUp
	}
	return j.searching(holder, short)
}

// searching reports whether a running attempt has not got a block although all members are up.
func (j *judge) searching(holder api.PeerView, short api.PinInfoShort) bool {
	received := short.LastBlockAt != nil && !short.LastBlockAt.Before(short.Timestamp)
	return short.Status == api.StatusPinning && !received && ageOf(holder, short) >= briefly && j.allUp >= fairAttempt
}

// ageOf is the age of a status.
func ageOf(holder api.PeerView, short api.PinInfoShort) time.Duration {
	if wall := holder.Report.Wall; !wall.IsZero() {
		return wall.Add(holder.Silent).Sub(short.Timestamp) // both by the holder's clock
	}
	return time.Since(short.Timestamp)
}
