//go:build e2e

package e2e

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// TestFailoverTime kills the leader under default timeouts and logs the time until another peer
// accepts a write. The time depends on the machine and is not checked.
func TestFailoverTime(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	for round := range uint64(sized(1, 3)) {
		leader := c.leader()
		var other *testPeer
		for _, p := range c.peers {
			if p != leader {
				other = p
			}
		}
		if _, err := other.rest.Pin(t.Context(), rawCid(t, 8, 2*round), api.PinOptions{}); err != nil {
			t.Fatal(err)
		}
		leader.kill()
		begun := time.Now()
		if _, err := other.rest.Pin(t.Context(), rawCid(t, 8, 2*round+1), api.PinOptions{}); err != nil {
			t.Fatal(err)
		}
		t.Logf("leader killed, next write accepted after %s", time.Since(begun).Round(time.Millisecond))
		leader.startReady()
		c.waitHealthy()
	}
	c.samePinset(time.Minute)
}
