package health

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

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
	return []api.Condition{{Name: api.AlertElections, Message: fmt.Sprintf(
		"the leader changed %d times in %s, pausing writes for about a second each time. "+
			"Unless peers are being restarted, one of them is overloaded or has a slow disk. "+
			"Give it more resources, or set raft.heartbeat_timeout to 1s or more on all peers",
		len(e.at), electionWindow)}}
}
