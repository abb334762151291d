package consensus

import (
	"errors"
	"testing"
)

// A leadership transfer that Raft accepts but never processes must not block forever.
func TestTransferEndsWithFailure(t *testing.T) {
	simulate(t, 3, 3, nil, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		other := c.others(leader)[0]
		if err := c.stop(leader); err != nil {
			t.Fatal(err)
		}
		leader.log.failure.fail(errors.New("the disk is gone"))
		for range 20 { // Raft accepts or rejects it at random
			future := leader.log.handle.raft.Load().LeadershipTransferToServer(serverID(other.id), serverAddress(other.id))
			if err := leader.log.untilFailure(future).Error(); err == nil {
				t.Fatal("a peer that has stopped handed leadership over")
			}
		}
	})
}
