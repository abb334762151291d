package denyrules

import (
	"sync/atomic"

	"github.com/holdfast-ipfs/holdfast/state"
)

// presenceCache remembers whether there are records of one kind.
type presenceCache struct{ last atomic.Pointer[presence] }

// presence is valid until stale is closed.
type presence struct {
	stale <-chan struct{}
	found bool
}

// has reads the database once for each log entry.
func (c *presenceCache) has(pinset *state.Pinset, kind, namespace string) bool {
	if last := c.last.Load(); last != nil {
		select {
		case <-last.stale:
		default:
			return last.found
		}
	}
	next := &presence{stale: pinset.Changed()}
	if revision, err := pinset.RecordRevision(kind); revision != 0 || err != nil { // cheaper than an iterator
		for range pinset.Records(kind, namespace) { // a read error counts too
			next.found = true
			break
		}
	}
	c.last.Store(next)
	return next.found
}
