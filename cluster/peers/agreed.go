package peers

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// agreementTTL is how long a comparison of the clocks is reused. It copies every peer's report, which
// is too costly for each write.
const agreementTTL = time.Second

// agreedClock gives the time on which most peers agree. Its zero value is ready for use.
type agreedClock struct {
	last  atomic.Pointer[agreement] // nil until a majority has agreed
	start atomic.Pointer[lastWrite] // nil until this peer knows a leader
}

// agreement is a time on which a majority of the reporting peers agreed.
type agreement struct {
	wall time.Time
	at   time.Time     // the same moment on the monotonic clock
	off  time.Duration // wall minus this peer's clock
}

// reading is the agreed time, or an estimate while this peer has had no agreement since its start.
type reading struct {
	now time.Time
	// doubt says why nothing may be counted from now. Its code is no_leader while reports are still expected.
	doubt error
}

func (c *agreedClock) now(d *Deps) time.Time { return c.read(d).now }

// read returns this peer's clock if it is close to the agreed time, and otherwise the agreed time.
// Without a majority, as during an election, the last agreement continues on the monotonic clock.
func (c *agreedClock) read(d *Deps) reading {
	own, at, last := d.Wall().Round(0), time.Now(), c.last.Load()
	var expected time.Duration // offset from own, according to last
	if last != nil {
		age := at.Sub(last.at)
		expected = last.wall.Add(age).Sub(own)
		if age < agreementTTL && (expected-last.off).Abs() < agreementTTL { // otherwise own has jumped
			return reading{now: own.Add(last.off)}
		}
	}
	offsets := d.offsets(own)
	off, agreed := majorityOffset(offsets)
	var doubt error
	switch {
	case agreed && (len(offsets) > 1 || last != nil && len(d.Raft.Members()) == 1):
	case last != nil:
		off, agreed = expected, false
	default:
		off, agreed, doubt = c.firstOffset(d, own, offsets)
	}
	if off.Abs() <= clockTolerance {
		off = 0
	}
	if agreed {
		c.last.Store(&agreement{wall: own.Add(off), at: at, off: off})
	}
	return reading{now: own.Add(off), doubt: doubt}
}

// offsets returns, sorted, how far the clock of each reporting peer, including this one, is ahead of own.
// It does not use the skews, in which a follower sees a jump of its clock only after its next report.
func (d Deps) offsets(own time.Time) []time.Duration {
	offsets := []time.Duration{0}
	d.withView(func(views []api.PeerView) {
		for i := range views {
			if view := &views[i]; reportsClock(view) && view.Report.Peer != d.Self {
				offsets = append(offsets, view.Report.Wall.Add(view.Silent).Sub(own))
			}
		}
	})
	slices.Sort(offsets)
	return offsets
}

func reportsClock(view *api.PeerView) bool {
	return !view.Report.Wall.IsZero() && view.State != api.PeerDown && view.State != api.PeerUnknown
}

// majorityOffset returns 0 if most of the sorted offsets are close to that, or else their median if
// most are close to it.
func majorityOffset(offsets []time.Duration) (time.Duration, bool) {
	for _, candidate := range []time.Duration{0, offsets[len(offsets)/2]} {
		near := 0
		for _, off := range offsets {
			if (off - candidate).Abs() <= clockTolerance {
				near++
			}
		}
		if 2*near > len(offsets) {
			return candidate, true
		}
	}
	return 0, false
}
