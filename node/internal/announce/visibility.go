package announce

import (
	"fmt"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p-kad-dht/provider/stats"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
)

// How long a state lasts before it raises a notice.
const (
	undialableAfter   = 30 * time.Second // AutoNAT v1 concludes from one failed dial, and v2 needs seconds to correct it
	disconnectedAfter = time.Minute      // the bootstrap peers are dialled every 30 seconds
	behindAfter       = 10 * time.Minute // a new node or a large import is behind for a while
)

// Visibility tells what the public network sees of a node. The zero value is ready to use, also concurrently.
type Visibility struct {
	mu        sync.Mutex
	announced *api.Announcements // nil until NoteProgress is called
	settled   bool               // the node has left the states of its start
	state     api.Reachability
	since     time.Time // of state

	undialable, disconnected, behind period
}

// period is the time for which a condition has held without a break.
type period struct {
	began time.Time // monotonic; zero while it does not hold
	since time.Time // the same moment by the peer's wall clock
}

// lasted records whether the condition holds, and reports whether it has for length.
func (p *period) lasted(holds bool, length time.Duration, wall time.Time) bool {
	if !holds {
		*p = period{}
	} else if p.began.IsZero() {
		*p = period{time.Now(), wall}
	}
	return holds && time.Since(p.began) >= length
}

// NoteProgress records the statistics of the provider for the public DHT.
func (v *Visibility) NoteProgress(now stats.Stats) {
	if now.Closed || now.Schedule.Keys < 0 {
		return
	}
	total := now.Schedule.Keys
	missing := int64(queuedKeys(now)) + int64(float64(total)*overdueShare(now))
	if !acceptsKeys(now) {
		missing = total // it discards new keys, so its queue says nothing
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.announced = &api.Announcements{Total: uint64(total), Current: uint64(max(0, total-missing))}
}

// Update returns the node's current state and its notices. Call it every few seconds.
func (v *Visibility) Update(e Evidence, wall time.Time) (_ *api.PublicPeer, notices []api.Condition) {
	now, wall := e.verdict(), wall.Round(0).UTC()
	v.mu.Lock()
	defer v.mu.Unlock()
	out := &api.PublicPeer{Reachability: now.state, Detail: now.detail, Remedy: now.remedy}
	var counts api.Announcements
	if v.announced != nil {
		if counts, out.Announcements = *v.announced, &counts; !now.announces {
			counts.Current = 0
		}
	}
	raise := func(name string, p period, count uint64, detail, remedy string) {
		notices = append(notices, alerts.Raise(api.Condition{Name: name, Since: p.since, Count: count, Detail: detail, Remedy: remedy})...)
	}
	if v.undialable.lasted(now.state == api.ReachabilityNone || now.state == api.ReachabilityRelayed, undialableAfter, wall) {
		raise(api.AlertPublicUnreachable, v.undialable, 0, now.detail, now.remedy)
	}
	if v.disconnected.lasted(!e.connected, disconnectedAfter, wall) {
		raise(api.AlertUnannounced, v.disconnected, counts.Total, now.detail, now.remedy)
	}
	if missing := counts.Total - counts.Current; v.behind.lasted(now.announces && missing > counts.Current, behindAfter, wall) {
		raise(api.AlertUnannounced, v.behind, missing, fmt.Sprintf("only %d of its %d CIDs are announced to the public DHT", counts.Current, counts.Total), "")
	}
	if v.settled = v.settled || !now.early || len(notices) > 0; !v.settled {
		*out = api.PublicPeer{Reachability: api.ReachabilityUnknown, Detail: "its IPFS node is joining the public network"}
	}
	if out.Reachability != v.state {
		v.state, v.since = out.Reachability, wall
	}
	out.Since = v.since
	return out, notices
}
