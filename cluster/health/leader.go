package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

const (
	// leaderCheckInterval is how often a peer checks for a leader, unless it has one that answers.
	leaderCheckInterval = 500 * time.Millisecond
	// noLeaderGrace is how long a peer may have no leader before an alert is raised. An election takes
	// a second or two.
	noLeaderGrace = 3 * time.Second
	// maxLeaderSilence is how long the leader may leave this peer's reports unanswered. Reports are
	// sent every two seconds.
	maxLeaderSilence = 8 * time.Second
)

// leaderTracker records since when this peer has had no leader.
type leaderTracker struct {
	mu   sync.Mutex
	lost time.Time // monotonic; zero while there is a leader
	wall time.Time // wall clock time of the loss
}

// observe records whether there is a leader now.
func (f *leaderTracker) observe(has bool, wall time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case has:
		f.lost, f.wall = time.Time{}, time.Time{}
	case f.lost.IsZero():
		f.lost, f.wall = time.Now(), wall.UTC()
	}
}

// lostFor returns how long there has been no leader (0 if there is one) and the wall clock time of the
// loss.
func (f *leaderTracker) lostFor() (time.Duration, time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.lost.IsZero() {
		return 0, time.Time{}
	}
	return time.Since(f.lost), f.wall
}

// Run tracks leader loss and leader changes until ctx is cancelled. While Raft replays its log,
// which can take long after a crash, no members are known and the leader does not count as missing.
func (c *Health) Run(ctx context.Context) {
	for ctx.Err() == nil {
		var leaderChanged <-chan struct{}
		if c.deps.LeaderChanged != nil {
			leaderChanged = c.deps.LeaderChanged()
		}
		replaying := len(c.deps.Log.Members()) == 0
		c.leaderLoss.observe(replaying || c.noLeader() == nil, c.deps.Wall())
		if c.deps.Term != nil {
			_, changes := c.deps.Term()
			c.elections.observe(changes, time.Now())
		}
		worker.Report(ctx, nil)
		wait := leaderCheckInterval
		if _, known := c.deps.Log.Leader(); known && leaderChanged != nil {
			if age, ever := c.deps.Monitor.Confirmed(); ever {
				wait = max(wait, maxLeaderSilence-age) // the leader cannot count as silent earlier
			}
		}
		select {
		case <-time.After(wait):
		case <-leaderChanged:
		case <-ctx.Done():
		}
	}
}

// noLeader returns an alert if this peer has no responsive leader.
func (c *Health) noLeader() []api.Condition {
	leader, known := c.deps.Log.Leader()
	if known && leader == c.cfg.Self {
		return nil
	}
	raise := func(detail, remedy string) []api.Condition {
		_, since := c.leaderLoss.lostFor()
		return alerts.Raise(api.Condition{Name: api.AlertNoLeader, Since: since, Detail: detail, Remedy: remedy})
	}
	const checkLeader = "Check the network between the two peers and the leader's load."
	age, ever := c.deps.Monitor.Confirmed()
	switch {
	case known && ever && age < maxLeaderSilence:
		return nil
	case known && ever:
		return raise(fmt.Sprintf("the leader %s has not answered this peer for %s, so writes through this peer fail",
			c.deps.Peers.Called(leader), age.Round(time.Second)), checkLeader)
	case known:
		return raise(fmt.Sprintf("the leader %s has not answered this peer yet", c.deps.Peers.Called(leader)), checkLeader)
	}
	voters := 0
	var unreachable []string
	for _, m := range c.deps.Log.Members() {
		if m.Voter {
			voters++
		}
		if m.ID != c.cfg.Self && !c.deps.Peers.Sees(m.ID) {
			unreachable = append(unreachable, c.deps.Peers.Called(m.ID))
		}
	}
	text := fmt.Sprintf("this peer has no leader: of the %d voters, %d must be up and connected to each other to elect one. "+
		"Writes are rejected and reads may be stale", voters, voters/2+1)
	if len(unreachable) > 0 {
		text += ". Unreachable from this peer: " + strings.Join(unreachable, ", ")
	}
	return raise(text, "")
}

// ownConditions returns the conditions that this package detects: no leader, frequent elections and clock
// skew.
func (c *Health) ownConditions() []api.Condition {
	var found []api.Condition
	if lostFor, _ := c.leaderLoss.lostFor(); lostFor >= noLeaderGrace {
		found = c.noLeader()
	}
	if leader, known := c.deps.Log.Leader(); known && leader == c.cfg.Self { // only the leader raises this alert
		found = append(found, c.elections.condition()...)
	}
	return append(found, c.deps.Clock.Conditions()...)
}

const (
	// electionWindow is the period over which leader changes are counted.
	electionWindow = 10 * time.Minute
	// electionAlertThreshold is the number of leader changes in electionWindow that raises an alert. A
	// rolling restart of five peers causes fewer.
	electionAlertThreshold = 8
)

// elections records the times of recent leader changes.
type elections struct {
	mu      sync.Mutex
	counted uint64 // leader changes recorded since start
	at      []time.Time
}

// observe records the total number of leader changes since start and drops those outside
// electionWindow.
func (e *elections) observe(changes uint64, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for ; e.counted < changes; e.counted++ {
		e.at = append(e.at, now)
	}
	e.at = slices.DeleteFunc(e.at, func(at time.Time) bool { return now.Sub(at) >= electionWindow })
}

// condition returns an alert condition if the leader changes too often.
func (e *elections) condition() (found []api.Condition) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.at) < electionAlertThreshold {
		return nil
	}
	return alerts.Raise(api.Condition{Name: api.AlertElections, Count: uint64(len(e.at)), Detail: fmt.Sprintf(
		"the leader changed %d times in %s, pausing writes for about a second each time", len(e.at), electionWindow)})
}
