package sim

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/pintracker"
)

// watchPinned checks INV-PINNED continuously until done: a pin reported as pinned on p really is.
func (c *Cluster) watchPinned(p *Peer, numbers int, done func() bool) {
	c.t.Helper()
	c.until("all to be pinned again", func() error {
		for number := range numbers {
			for _, via := range c.Peers() {
				if got := c.status(via, p, number); got.Status == api.StatusPinned && !p.Disk.Has(Cid(number).Cid) {
					c.fail("INV-PINNED", "%s says that %s has pinned %d, and there is nothing", via.Name, p.Name, number)
				}
			}
		}
		if !done() {
			return errors.New("not all")
		}
		return nil
	})
}

// A peer whose IPFS repository was wiped, after a stop or a crash, reports that and fetches
// everything again.
func TestRepositoryLost(t *testing.T) {
	for _, crash := range []bool{false, true} {
		t.Run(fmt.Sprintf("crash=%v", crash), func(t *testing.T) {
			simulate(t, three, func(c *Cluster) {
				const pins = 10
				for number := range pins {
					c.Pin(c.Leader(), number, replicas(api.Everywhere, api.Everywhere))
				}
				c.AwaitSettled()
				p := c.Follower()
				if crash {
					p.Crash(50)
				} else {
					p.Stop()
				}
				p.Disk.Wipe()
				c.Start(p)
				c.watchPinned(p, pins, func() bool { return len(p.Disk.Pins()) == pins })
				c.AwaitSettled()
			})
		})
	}
}

// A corrupt block is refetched from another peer automatically, and is reported while no peer has it.
func TestCorruptBlockIsRefetched(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		number := originContent // the origin has it only while it is needed
		c.Publish(number)
		c.Pin(c.Leader(), number, replicas(api.Everywhere, api.Everywhere))
		c.AwaitSettled()
		for _, p := range c.Peers() {
			p.Disk.Damage(Cid(number).Cid)
			c.watchPinned(p, 0, func() bool { return p.Disk.Has(Cid(number).Cid) })
		}
		c.AwaitSettled()
		for _, p := range c.Peers() {
			c.nodes.Cut(p.IPFS, c.Origin.ID(), true)
		}
		for _, p := range c.Peers() {
			p.Disk.Damage(Cid(number).Cid)
		}
		p := c.Follower()
		c.until("the corruption to be reported", func() error {
			if got := c.status(c.Leader(), p, number); got.Status != api.StatusPinError || !strings.Contains(got.Error, "corrupt block") {
				return fmt.Errorf("%s (%s)", got.Status, got.Error)
			}
			return nil
		})
		c.nodes.Heal()
		c.until("the pin", func() error {
			if got := c.status(c.Leader(), p, number); got.Status != api.StatusPinned || !p.Disk.Has(Cid(number).Cid) {
				return fmt.Errorf("%s (%s)", got.Status, got.Error)
			}
			return nil
		})
		c.AwaitSettled()
	})
}

// The periodic scrub finds a block that was lost silently.
func TestSilentLoss(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 3, TuneTracker: func(c *pintracker.Config) { c.ScrubEvery = 10 * time.Minute }}, func(c *Cluster) {
		const pins = 20
		for number := range pins {
			c.Pin(c.Leader(), number, replicas(api.Everywhere, api.Everywhere))
		}
		c.AwaitSettled()
		p := c.Follower()
		p.Disk.Lose(Cid(7).Cid)
		time.Sleep(11 * time.Minute)
		if !p.Disk.Has(Cid(7).Cid) {
			t.Error("INV-PINNED: the block is still missing")
		}
		c.AwaitSettled()
	})
}
