package sim

import (
	"context"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
)

// pinOnce pins through a peer that has just become ready, with the given minimum of replicas and no retry.
func (c *Cluster) pinOnce(p *Peer, number, minCopies int) {
	c.t.Helper()
	err := c.Use(p, time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.Allocate(ctx, replicas(minCopies, minCopies))
		if err == nil {
			_, err = via.Pin(ctx, api.PinRequest{Cid: Cid(number), Options: api.PinOptions{ReplicationFactorMin: minCopies, ReplicationFactorMax: minCopies, Origins: c.Origin.addresses()}})
		}
		return err
	})
	if err != nil {
		c.t.Errorf("seed %d: %d replicas through %s: %v", c.options.Seed, minCopies, p.Name, err)
	}
}

// wantLeaderFor checks for the duration d that no peer reports a missing leader.
func (c *Cluster) wantLeaderFor(d time.Duration) {
	c.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		for _, p := range c.Peers() {
			err := c.Use(p, time.Minute, func(_ context.Context, via *cluster.Cluster) error {
				for _, alert := range via.Alerts() {
					if alert.Name == api.AlertNoLeader {
						c.t.Errorf("seed %d: %s says %s", c.options.Seed, p.Name, alert.Message)
					}
				}
				return nil
			})
			if err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

// A ready peer accepts writes even if the IPFS nodes started long after Raft, and so does a new leader.
func TestWriteRightAfterReady(t *testing.T) {
	for name, opening := range map[string]time.Duration{"at once": 0, "slow": 1500 * time.Millisecond, "slower": 6 * time.Second} {
		for _, n := range []int{1, 3} {
			t.Run(name, func(t *testing.T) {
				simulate(t, Options{Peers: n, NodeStartDelay: opening}, func(c *Cluster) {
					all := c.Peers()
					c.pinOnce(all[0], 0, n)
					for _, p := range all {
						p.Stop()
					}
					time.Sleep(time.Minute)
					c.Start()
					c.pinOnce(all[n-1], 1, n)
					c.wantLeaderFor(10 * time.Second)
					if n == 1 {
						return
					}
					leader := c.Leader()
					leader.Crash(0)
					next := c.others(leader)
					c.pinOnce(next[0], 2, 2)
					time.Sleep(30 * time.Second) // it is down
					c.Start(leader)
					c.pinOnce(leader, 3, 3)
					second := c.Leader()
					second.Crash(0)
					c.Start(second)
					c.pinOnce(second, 4, 3)
				})
			})
		}
	}
}

// Once a restarted peer is ready, the leader allocates to it, whichever peer a client uses. With
// nothing to catch up on, it is ready quickly.
func TestRestartedPeerIsAllocatable(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		for number := range 4 {
			away := c.Follower()
			away.Stop()
			time.Sleep(30*time.Second + time.Duration(number)*170*time.Millisecond) // anywhere between two heartbeats
			leader := c.Leader()
			c.Start(away)
			c.pinOnce(leader, number, 3)
			c.AwaitSettled()
		}
	})
}
