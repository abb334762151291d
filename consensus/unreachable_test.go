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
