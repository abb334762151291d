package consensus

import (
	"testing"
	"time"
)

func TestFollowerCatchesUpAtOnceAfterAnOutage(t *testing.T) {
	withLearner(t, 3, 0, func(t *testing.T, c *pacedCluster) {
		for _, away := range []*testPeer{c.learner, c.follower()} {
			for _, outage := range []time.Duration{15 * time.Second, 65 * time.Second} {
				c.isolate(away, true)
				index := c.write(10 * time.Millisecond)
				<-time.After(outage)
				c.isolate(away, false)
				c.learner = away
				if took := c.arrival(index); took > 500*time.Millisecond {
					t.Errorf("after an outage of %s, an entry took %s to arrive", outage, took)
				}
			}
		}
	})
}

// Raft refuses all writes during a transfer, and ends one only when the replication to its target has taken it up.
func TestTransfersToAnUnreachableFollowerDoNotStopWrites(t *testing.T) {
	for name, failed := range map[string]bool{"before its first failure": false, "after it": true} {
		t.Run(name, func(t *testing.T) {
			withLearner(t, 3, 0, func(t *testing.T, c *pacedCluster) {
				away := c.follower()
				if c.isolate(away, true); failed {
					c.write(time.Second)
				} else {
					c.links.stall(away, 2*time.Second)
					c.write(time.Nanosecond)
				}
				for range 3 {
					if err := c.leading.log.TransferLeadership(t.Context(), away.id); err == nil {
						t.Fatal("the isolated peer has taken over")
					}
					tick()
				}
				<-time.After(15 * time.Second)
				if _, _, err := c.leading.log.Propose(t.Context(), []byte("after the transfers")); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
