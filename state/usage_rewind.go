package state

import (
	"math/bits"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

const (
	actionRewind = "usage_rewind" // the action that marks a PutRewind in the log
	// rewindSlack is how many seconds usage may be counted ahead. Two leaders' clocks differ by far less.
	rewindSlack = 600
)

// UsageAhead returns the namespaces whose usage a wrong clock has counted beyond now, and which count
// nothing more until a PutRewind. It returns none if the cluster does not support that command.
func (p *Pinset) UsageAhead(now time.Time) (names []string) {
	if p.Version() < api.IsolationSince {
		return nil
	}
	g := p.databases.current()
	g.mu.RLock()
	defer g.mu.RUnlock()
	for name, stored := range g.namespaces {
		if countedAhead(stored, now.Unix()) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func countedAhead(n *statepb.Namespace, at int64) bool {
	return n.AccruedAt > clampTime(at)+rewindSlack
}

// rewindUsage drops the usage of a namespace after at (Unix), and continues to count from there. The
// current day is limited to what the current size amounts to, since its earlier sizes are unknown.
func (t *tx) rewindUsage(name string, at int64) error {
	n := t.namespaces.edit(name)
	if at = clampTime(at); !countedAhead(n, at) {
		return nil
	}
	counted := accrueAll(n, at)
	n.AccruedAt, n.Created = at, min(n.Created, at)
	today := at / secondsPerDay
	high, low := bits.Mul64(n.Bytes, uint64(at-max(today*secondsPerDay, n.Created)))
	return t.editUsage(name, func(days []*statepb.UsageDay) []*statepb.UsageDay {
		days = mergeDays(days, counted, sumDays)
		i, found := findDay(days, today)
		if found {
			n.AccruedHigh, n.AccruedLow = high, low
			if day := days[i]; day.High < high || day.High == high && day.Low < low {
				n.AccruedHigh, n.AccruedLow = day.High, day.Low
			}
		}
		return days[:i]
	})
}
