package peers

import (
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// reportWait is how long a peer that has started waits, once there is a leader, for the clocks of the others.
	reportWait = 4 * time.Second
	// minorSkew is a difference between clocks that is too small to refuse requests for.
	minorSkew = 10 * time.Minute
	// maxDowntime is how far a plausible clock is past the last write. A write that is dated much later
	// would erase the usage history.
	maxDowntime = 365 * 24 * time.Hour
	// A lone peer that starts more than longDowntime after the last write gives NTP syncTime to set its clock.
	longDowntime = time.Hour
	syncTime     = 10 * time.Minute

	clockRemedy = "Synchronize the clocks with NTP; if a clock is right, start its peer with cluster.trust_clock"
)

// lastWrite is the time of the last write that a peer found at its start.
type lastWrite struct {
	wall time.Time // zero if there is none
	at   time.Time // when it was read, on the monotonic clock
}

// earliest returns a time that has certainly been reached.
func (w *lastWrite) earliest() time.Time { return w.wall.Add(time.Since(w.at)) }

// plausible reports whether a clock that shows now can be right.
func (w *lastWrite) plausible(now time.Time) bool {
	since := now.Sub(w.earliest())
	return w.wall.IsZero() || since >= -minorSkew && since <= maxDowntime
}

func (c *agreedClock) lastWrite(d *Deps) *lastWrite {
	if c.start.Load() == nil {
		found := &lastWrite{at: time.Now()}
		if d.State != nil && !d.TrustClock {
			found.wall, _ = d.State.LastWrite() // on an error it is the latest time of any write
		}
		c.start.CompareAndSwap(nil, found)
	}
	return c.start.Load()
}

// firstOffset chooses the time of a peer that has had no agreement since its start, and sees no majority in
// the sorted offsets. agreed reports that the choice is certain enough to continue from.
func (c *agreedClock) firstOffset(d *Deps, own time.Time, offsets []time.Duration) (off time.Duration, agreed bool, doubt error) {
	others := d.otherClocks()
	switch {
	case !others.agreed.IsZero():
		return others.agreed.Sub(own), true, nil
	case others.live == 0 && !d.Raft.IsLeader(): // a leader has also applied the last write
		return 0, false, uncompared()
	}
	last, members := c.lastWrite(d), len(d.Raft.Members())
	if 1+others.live+others.down < members && time.Since(last.at) < reportWait {
		return 0, false, uncompared()
	}
	if d.TrustClock {
		return 0, true, nil
	}
	all := len(offsets) >= members
	offsets = slices.DeleteFunc(offsets, func(off time.Duration) bool { return !last.plausible(own.Add(off)) })
	if len(offsets) == 0 {
		return last.earliest().Sub(own), false, api.Errorf(api.CodeConflict,
			"no expiry can be set, because this peer's clock (%s) is too far from the last write (%s). %s",
			own.UTC().Format(time.RFC3339), last.wall.UTC().Format(time.RFC3339), clockRemedy)
	}
	earliest, latest := offsets[0], offsets[len(offsets)-1]
	if latest-earliest > minorSkew { // with the earliest clock, no usage is counted into the future
		return earliest, false, api.Errorf(api.CodeConflict, "no expiry can be set, because the peers' clocks differ by %s and none has a majority. %s",
			(latest - earliest).Round(time.Second), clockRemedy)
	}
	return latest, all, nil // with the latest clock, no expiry is set too early
}

func uncompared() error {
	return api.Errorf(api.CodeNoLeader, "this peer cannot check its clock until the cluster has a leader: "+
		"a majority of the voters must be reachable; check them with 'cluster-ctl peers ls'")
}

// otherClocks summarizes the reports of the other peers.
type otherClocks struct {
	live, down int       // the rest have not reported yet
	agreed     time.Time // the clock of a peer that has the agreed time, if any
}

func (d Deps) otherClocks() (out otherClocks) {
	d.withView(func(views []api.PeerView) {
		for i := range views {
			switch view := &views[i]; {
			case view.Report.Peer == d.Self:
			case view.State == api.PeerDown:
				out.down++
			case reportsClock(view) && view.Report.ClockAgreed:
				out.agreed = view.Report.Wall.Add(view.Silent)
				out.live++
			case reportsClock(view), view.State == api.PeerUp, view.State == api.PeerNodeDown: // the first release reports no clock
				out.live++
			}
		}
	})
	return out
}

// CheckClock returns an error if no expiry may be counted from Now. Errors: no_leader, until this peer has
// compared its clock with the others; conflict, if it cannot tell which is right.
func (c *Peers) CheckClock() error {
	if c.agreed.last.Load() != nil {
		return nil
	}
	return c.agreed.read(&c.deps).doubt
}

// CredentialTime returns the time against which credentials expire. While Now is in doubt, it is the
// later of that and this peer's clock, so that no expired credential becomes valid again.
func (c *Peers) CredentialTime() time.Time {
	agreed := c.agreed.read(&c.deps)
	if agreed.doubt != nil && c.deps.Wall().After(agreed.now) {
		return c.deps.Wall()
	}
	return agreed.now
}
