//go:build e2e

package e2e

import (
	"testing"
	"time"
)

// A peer that was down for a while rejoins promptly, however long the others have been backing off.
func TestRejoinAfterDowntime(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	p := c.leader()
	p.kill()
	pause(t.Context(), 10*time.Second)
	p.startReady()
	c.waitHealthy()
}
