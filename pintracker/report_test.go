package pintracker

import (
	"errors"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/testing/workertest"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
)

// A tracker that cannot start says why.
func TestTrackerReportsUnreadableRepository(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.node.away = errors.New("permission denied")
		tracker := r.open()
		t.Cleanup(func() { tracker.Close() })
		workers := workertest.Start(t, worker.Essential("tracker", tracker.Run))
		settle()
		workers.Fails("tracker")

		r.node.mu.Lock()
		r.node.away = nil
		r.node.mu.Unlock()
		time.Sleep(2 * nodePollInterval)
		workers.Succeeds("tracker")
	})
}
