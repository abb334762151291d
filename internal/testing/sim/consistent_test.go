package sim

import (
	"context"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
)

// readConsistently looks a pin up with a consistent read.
func (c *Cluster) readConsistently(p *Peer, number int, limit time.Duration) error {
	return c.Use(p, limit, func(ctx context.Context, via *cluster.Cluster) error {
		if _, err := via.ReadAt(ctx, api.ReadPoint{Consistent: true}); err != nil {
			return err
		}
		_, err := via.Allocation(ctx, Cid(number))
		return err
	})
}

// Consistent reads see a write through any peer at once (INV-MINE), and add nothing to the log.
func TestConsistentReadsWriteNothing(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		c.awaitVoters(3)
		readEverywhere := func(number int) {
			for _, p := range c.Peers() {
				if err := c.readConsistently(p, number, requestTimeout); err != nil {
					t.Errorf("pin %d through %s: %v", number, p.Name, err)
				}
			}
		}
		for number, p := range c.Peers() {
			c.Pin(p, number, api.PinOptions{})
			readEverywhere(number)
		}
		log := c.Leader().proc.Load().daemon.Log()
		time.Sleep(time.Minute) // the outcomes of the pins are recorded
		before := log.Stats().LastIndex
		for range 20 {
			readEverywhere(0)
		}
		if after := log.Stats().LastIndex; after != before {
			t.Errorf("the log grew from %d to %d", before, after)
		}
	})
}

// A leader that is cut off with a learner confirms no read, neither its own nor the learner's, even
// before it steps down (INV-LINEAR).
func TestLeaderWithoutMajorityConfirmsNoRead(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		c.awaitVoters(3)
		leader, learner := c.Leader(), c.others(c.voters()...)[0]
		c.Pin(leader, 1, api.PinOptions{})
		if err := c.readConsistently(learner, 1, requestTimeout); err != nil {
			t.Fatal(err)
		}
		for _, p := range c.others(leader, learner) {
			c.Isolate(p, true)
		}
		for _, p := range []*Peer{learner, leader} {
			if err := c.readConsistently(p, 1, 50*time.Millisecond); err == nil {
				t.Errorf("%s answered a read", p.Name)
			}
		}
		if !leader.proc.Load().daemon.Log().IsLeader() {
			t.Error("the leader stepped down before the reads")
		}
		c.Heal()
	})
}
