package peers

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
)

// clockTolerance is the allowed clock skew. Reports are up to 2.5 s old, and NTP does far better.
const clockTolerance = 30 * time.Second

// Clock compares the wall clock, which may jump, with the monotonic clock and with other peers' clocks.
type Clock struct {
	deps         Deps
	agreed       *agreedClock
	wallStart    time.Time              // wall-clock time when this peer started
	start        time.Time              // the same moment on the monotonic clock
	expiryPaused atomic.Pointer[string] // why expiry is paused; nil if it is not, or this peer is not the leader
	lastJump     atomic.Pointer[seenJump]
}

// seenJump is a result of Clock.jump, and when it first occurred on the monotonic clock.
type seenJump struct {
	by time.Duration
	at time.Time
}

// NewClock returns the clock of a peer that starts now.
func NewClock(deps Deps) *Clock {
	return &Clock{deps: deps, agreed: new(agreedClock), wallStart: deps.Wall().Round(0), start: time.Now()}
}

// NewClock returns a Clock whose agreed time is that of Now.
func (c *Peers) NewClock() *Clock {
	clock := NewClock(c.deps)
	clock.agreed = &c.agreed
	return clock
}

// jump returns how far the wall clock was set forward (or back, if negative) since the start.
func (c *Clock) jump() time.Duration {
	return c.deps.Wall().Round(0).Sub(c.wallStart.Add(time.Since(c.start)))
}

// suspectJump is jump, but returns 0 for a step back that looks like a correction: the clock is not before the time
// that the last write proves, or it has made up for the step. A jump forward stays suspect, because expiry ignores it.
func (c *Clock) suspectJump() time.Duration {
	jump, seen := c.jump(), c.lastJump.Load()
	if seen == nil || (jump-seen.by).Abs() > clockTolerance {
		seen = &seenJump{by: jump, at: time.Now()}
		c.lastJump.Store(seen)
	}
	last := c.agreed.start.Load()
	fits := last != nil && !last.wall.IsZero() && last.earliest().Sub(c.deps.Wall()) <= clockTolerance
	if jump < 0 && (fits || time.Since(seen.at) >= jump.Abs()) {
		return 0
	}
	return jump
}

// skews returns how far this peer's clock and those of the other reporting peers are ahead of the leader's.
func (d Deps) skews() (own time.Duration, others []time.Duration) {
	d.withView(func(views []api.PeerView) {
		others = make([]time.Duration, 0, len(views)+1)
		for _, view := range views {
			switch {
			case !reportsClock(&view):
			case view.Report.Peer == d.Self:
				own = view.Skew
			default:
				others = append(others, view.Skew)
			}
		}
	})
	return own, others
}

func median(of []time.Duration) time.Duration {
	of = slices.Sorted(slices.Values(of))
	n := len(of)
	return (of[(n-1)/2] + of[n/2]) / 2
}

// TimeToExpire returns the time against which the leader checks expiry. A lone peer ignores forward
// jumps of its clock. Otherwise the leader uses its clock only if a majority of the reporting peers
// agrees with it; if not, wait explains why expiry is paused (INV-EXPIRY).
func (c *Clock) TimeToExpire() (now time.Time, wait string) {
	_, others := c.deps.skews()
	now = c.deps.Wall()
	if len(others) == 0 {
		if jump := c.jump(); jump > clockTolerance {
			now = now.Add(-jump)
		}
		return c.timeToExpireAlone(now)
	}
	agree := 1
	for _, skew := range others {
		if skew.Abs() <= clockTolerance {
			agree++
		}
	}
	if 2*agree > 1+len(others) {
		return now, ""
	}
	return now, fmt.Sprintf("pin expiry is paused: this peer is the leader, and its clock (%s) agrees with only %d of %d peers; "+
		"the others' median is ahead by %s. Synchronize the clocks with NTP",
		now.UTC().Format(time.RFC3339), agree, 1+len(others), median(others).Round(time.Second))
}

// timeToExpireAlone limits own, the time of a leader to which no other peer reports a clock.
func (c *Clock) timeToExpireAlone(own time.Time) (now time.Time, wait string) {
	agreed := c.agreed.read(&c.deps)
	if agreed.doubt != nil || c.agreed.last.Load() == nil && c.deps.otherClocks().live == 0 {
		return own, "pin expiry is paused: nothing has confirmed this peer's clock since it started. " + clockRemedy
	}
	limits := []time.Time{own, agreed.now}
	if last := c.agreed.start.Load(); last != nil && !last.wall.IsZero() && time.Since(c.start) < syncTime && own.Sub(last.earliest()) > longDowntime {
		limits = append(limits, last.earliest())
	}
	return slices.MinFunc(limits, time.Time.Compare), ""
}

// OwnAgreed reports whether this peer has an agreed time, and its own clock is close to that.
func (c *Clock) OwnAgreed() bool {
	return c.Agreed().Sub(c.deps.Wall()).Abs() <= clockTolerance && c.agreed.last.Load() != nil
}

// NoteExpiry records why the removal of expired pins is paused, or "" if it is not.
func (c *Clock) NoteExpiry(wait string) {
	was := c.expiryPaused.Load()
	if wait == "" {
		c.expiryPaused.Store(nil)
		return
	}
	c.expiryPaused.Store(&wait)
	if was == nil {
		c.deps.Logger.Warn("pin expiry is paused", "why", wait)
	}
}

// Agreed returns this peer's wall-clock time, or the median of all peers' clocks if this peer's is
// far from that.
func (c *Clock) Agreed() time.Time { return c.agreed.now(&c.deps) }

// Alone reports whether no other peer reports a clock to compare with.
func (c *Clock) Alone() bool {
	_, others := c.deps.skews()
	return len(others) == 0
}

// Conditions returns the alerts about clock skew and paused expiry.
func (c *Clock) Conditions() []api.Condition {
	doubt := c.agreed.read(&c.deps).doubt // this runs for every report, so an idle peer too has an agreement to continue from
	var found []api.Condition
	if wait := c.expiryPaused.Load(); wait != nil {
		found = append(found, alerts.Raise(api.Condition{Name: api.AlertExpiryWaits, Message: *wait})...)
	}
	own, others := c.deps.skews()
	switch off, jump := own-median(append(others, own)), c.suspectJump(); {
	case api.CodeOf(doubt) == api.CodeConflict:
		found = append(found, alerts.Raise(api.Condition{Name: api.AlertClock, Message: doubt.Error()})...)
	case off.Abs() > clockTolerance:
		found = append(found, alerts.Raise(api.Condition{Name: api.AlertClock, Detail: fmt.Sprintf(
			"this peer's clock is %s the median of the %d peers' clocks", describeOffset(off), 1+len(others))})...)
	case len(others) == 0 && jump.Abs() > clockTolerance && c.deps.Raft.IsLeader():
		found = append(found, alerts.Raise(api.Condition{Name: api.AlertClock, Detail: fmt.Sprintf(
			"this peer's clock has jumped: it is %s the time expected from its uptime, and there is no other peer to compare with", describeOffset(jump)),
			Remedy: "If the clock is now correct, or the machine was suspended, restart the peer; otherwise synchronize it with NTP."})...)
	}
	return found
}

func describeOffset(by time.Duration) string {
	if by < 0 {
		return (-by).Round(time.Second).String() + " behind"
	}
	return by.Round(time.Second).String() + " ahead of"
}
