package pintracker

import (
	"fmt"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
)

// repairAge is how long a repaired pin is still reported. A repair can finish before the next
// report to the leader, and would otherwise appear in no alert and no history.
const repairAge = time.Minute

// recentRepairs counts the pins that lost blocks and were repaired recently.
type recentRepairs struct {
	mu    sync.Mutex
	count int
	last  string // binary CID of the last repaired pin
	at    time.Time
}

func (r *recentRepairs) add(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.at) >= repairAge {
		r.count = 0
	}
	r.count, r.last, r.at = r.count+1, key, time.Now()
}

func (r *recentRepairs) conditions() []api.Condition {
	r.mu.Lock()
	defer r.mu.Unlock()
	last, err := keyToCID(r.last)
	if err != nil || time.Since(r.at) >= repairAge {
		return nil
	}
	return []api.Condition{{Name: api.AlertPinsLost, Subject: "repaired", Message: fmt.Sprintf(
		"%s on this peer %s incomplete and repaired from other replicas, the last being %s; check the disk if this happens again",
		english.Plural(r.count, "pin", ""), english.PluralWord(r.count, "was", "were"), last)}}
}
