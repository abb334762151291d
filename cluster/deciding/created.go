package deciding

import (
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

// creationClock gives each pin a unique creation time, so that listings can be paginated by time.
// It is not carried across leaders; a collision between two leaders within a microsecond is negligible.
type creationClock struct {
	mu   sync.Mutex
	last time.Time
}

const (
	// maxClockLead is how far creation times may run ahead of the clock, as they do in a bulk write. A
	// larger lead means that the clock was set back, and the clock wins.
	maxClockLead = time.Second
	// creationSpacing is the preferred gap between creation times. JavaScript clients have millisecond
	// precision and miss pins if a page ends within a millisecond.
	creationSpacing = 100 * time.Microsecond
)

// next returns now, or a slightly later time if now was already used. It never returns an exact
// second, which marks a time without sub-second precision.
func (m *creationClock) next(now time.Time) time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	now = now.UTC().Truncate(time.Microsecond)
	if early := m.last.Sub(now); early >= 0 && early < maxClockLead {
		room := float64(maxClockLead-early) / float64(maxClockLead)
		now = m.last.Add(max(time.Duration(room*float64(creationSpacing)), time.Microsecond).Truncate(time.Microsecond))
	}
	if now.Nanosecond() == 0 {
		now = now.Add(time.Microsecond)
	}
	m.last = now
	return now
}

// created returns the creation time for a new pin, at the precision that the cluster's command
// version supports.
func (m *creationClock) created(version uint32, now time.Time) time.Time {
	return truncateForVersion(version, m.next(now))
}

// truncateForVersion truncates at to seconds unless the command version supports microseconds.
func truncateForVersion(version uint32, at time.Time) time.Time {
	at = at.UTC().Truncate(time.Microsecond)
	if (state.PinCommand{Pin: api.Pin{Timestamp: at}}).Version() > version {
		return at.Truncate(time.Second)
	}
	return at
}
