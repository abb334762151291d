//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// With leave-on-shutdown, a follower and then the leader leave when stopped. A peer whose copies
// are needed stays.
func TestLeaveOnShutdown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, map[string]string{"CLUSTER_CLUSTER_LEAVE_ON_SHUTDOWN": "true"})
	follower := c.peers[3]
	if follower == c.leader() {
		follower = c.peers[2]
	}
	c.checkLeaves(follower)
	c.checkLeaves(c.leader())

	needed := c.alive()[0]
	if _, err := needed.rest.Pin(t.Context(), rawCid(t, 7, 7), api.PinOptions{ReplicationFactorMin: 2, ReplicationFactorMax: 2}); err != nil {
		t.Fatal(err)
	}
	if _, err := needed.stop(startTime); err != nil {
		t.Errorf("%s stopped with %v", needed.name, err)
	}
	if lines := needed.logLines("stays a member"); len(lines) == 0 {
		t.Errorf("%s does not say why it stays a member", needed.name)
	}
	needed.startReady()
	c.waitHealthy()
	if members := c.members(); len(members) != 2 {
		t.Errorf("there are %d members, want 2", len(members))
	}
}

// checkLeaves stops p and waits until it is no longer a member.
func (c *testCluster) checkLeaves(p *testPeer) {
	c.t.Helper()
	before := len(c.members())
	if _, err := p.stop(startTime); err != nil {
		c.t.Errorf("%s stopped with %v", p.name, err)
	}
	eventually(c.t, startTime, p.name+" has left", func(context.Context) error {
		if now := len(c.members()); now != before-1 {
			return fmt.Errorf("there are %d members", now)
		}
		return nil
	})
	p.start()
	c.checkReportsRemoval(p, "has left", "join TOKEN")
	if _, err := p.stop(startTime); err != nil {
		c.t.Errorf("%s, which has left, stopped with %v", p.name, err)
	}
	c.waitHealthy()
}
