package sim

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// revisions returns the revision of every pin on the leader.
func (c *Cluster) revisions() map[string]uint64 {
	c.t.Helper()
	pins, err := c.pins(c.Leader())
	c.must(err)
	out := map[string]uint64{}
	for _, pin := range pins {
		out[pin.Cid.String()] = pin.Revision
	}
	return out
}

// Every peer is restarted, once cleanly and once by a crash. Even pins at their minimum replication
// do not move (INV-CALM), because a restart is shorter than the grace period.
func TestRollingRestart(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		for number := range 20 {
			c.Pin(c.Peers()[number%4], number, replicas(2, 2))
		}
		c.AwaitSettled()
		before := c.revisions()
		for _, p := range c.Peers() {
			for _, restart := range []struct {
				name string
				end  func()
				away time.Duration
			}{
				{"orderly", p.Stop, 7 * time.Second},
				{"after a crash", func() { p.Crash(50) }, 4 * time.Second},
			} {
				restart.end()
				time.Sleep(restart.away)
				c.Start(p)
				c.WaitAllUp()
				for id, revision := range c.revisions() {
					if before[id] != revision {
						t.Fatalf("INV-CALM: pin %s moved when %s was restarted (%s)", id, p.Name, restart.name)
					}
				}
			}
		}
	})
}

// The pins of a crashed peer, leader or not, move before the heartbeat timeout. Those of a
// partitioned peer wait for it.
func TestKilledPeer(t *testing.T) {
	for name, test := range map[string]struct {
		leads bool
		end   func(*Cluster, *Peer)
		soon  bool
	}{
		"killed":        {false, func(_ *Cluster, p *Peer) { p.Crash(50) }, true},
		"killed leader": {true, func(_ *Cluster, p *Peer) { p.Crash(50) }, true},
		"cut off":       {false, func(c *Cluster, p *Peer) { c.Isolate(p, true) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 4}, func(c *Cluster) {
				for number := range 20 {
					c.Pin(c.Peers()[number%4], number, replicas(2, 2))
				}
				c.AwaitSettled()
				lost := c.Follower()
				if test.leads {
					lost = c.Leader()
				}
				test.end(c, lost)
				began := time.Now()
				via := c.others(lost)[0]
				c.until("other holders", func() error {
					pins, err := c.pins(via)
					if err == nil && slices.ContainsFunc(pins, func(pin api.Pin) bool { return pin.AllocatedTo(lost.ID) }) {
						err = errors.New("some pins still have the lost one")
					}
					return err
				})
				if took := time.Since(began); (took < 8*time.Second) != test.soon {
					t.Errorf("the pins of the lost peer have other holders after %s", took)
				}
			})
		})
	}
}
