package pintracker

import (
	"fmt"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/holdfast-ipfs/holdfast/api"
)

// repairAge is how long a repaired pin is still reported. A repair can be faster than the next
// report to the leader, and would then be in no alert and no history.
const repairAge = time.Minute

// repairs counts the pins that lost blocks and were repaired recently.
type repairs struct {
	mu    sync.Mutex
	count int
	last  string // the bytes of its CID
	at    time.Time
}

func (r *repairs) add(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.at) >= repairAge {
		r.count = 0
	}
	r.count, r.last, r.at = r.count+1, key, time.Now()
}

func (r *repairs) conditions() []api.Condition {
	r.mu.Lock()
	defer r.mu.Unlock()
	last, err := castKey(r.last)
	if err != nil || time.Since(r.at) >= repairAge {
		return nil
	}
	return []api.Condition{{Name: api.AlertPinsLost, Subject: "repaired", Message: fmt.Sprintf(
		"%s on this peer %s incomplete and repaired from other replicas, the last being %s; check the disk if this happens again",
		english.Plural(r.count, "pin", ""), english.PluralWord(r.count, "was", "were"), last)}}
}
