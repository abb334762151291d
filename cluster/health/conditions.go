package health

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxConditions limits the number of conditions in one report.
const maxConditions = 64

// conditions collects this peer's alert conditions and tracks when each began.
type conditions struct {
	own      func() []api.Condition // conditions detected by this package; may be nil
	external func() []api.Condition // conditions of other components; may be nil

	mu    sync.Mutex
	since map[[2]string]time.Time // start times, by name and subject
}

// current returns the active conditions, sorted by name and subject, with their start times. A
// condition that clears and recurs gets a new start time.
func (c *conditions) current(wall time.Time) []api.Condition {
	var found []api.Condition
	for _, source := range []func() []api.Condition{c.own, c.external} {
		if source != nil {
			found = append(found, source()...)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	since := make(map[[2]string]time.Time, len(found))
	for i := range found {
		key := [2]string{found[i].Name, found[i].Subject}
		began, known := c.since[key]
		switch {
		case !found[i].Since.IsZero(): // the component supplied its own start time
			began = found[i].Since.UTC()
		case !known:
			began = wall.UTC()
		}
		since[key], found[i].Since = began, began
	}
	c.since = since
	slices.SortStableFunc(found, func(a, b api.Condition) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Subject, b.Subject))
	})
	if more := len(found) - maxConditions; more > 0 {
		found = found[:maxConditions]
		last := &found[maxConditions-1]
		last.Message = fmt.Sprintf("%s (and %d more alerts not listed)", last.Message, more)
	}
	return found
}
