package sim

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// The drain tests pin drainedPins contents, numbered from drained, that the workload does not touch.
const drained, drainedPins = 100, 24

// beginDrain pins some content, waits until it is replicated, and starts draining the peer that
// holds the most. It checks INV-DRAIN until stop is called.
func (c *Cluster) beginDrain(lo, hi int) (p *Peer, stop func()) {
	c.t.Helper()
	for i := range drainedPins {
		c.Pin(c.Leader(), drained+i, replicas(lo, hi))
	}
	c.AwaitSettled()
	p = slices.MaxFunc(c.Peers(), func(a, b *Peer) int { return len(a.Disk.Pins()) - len(b.Disk.Pins()) })
	c.until("the drain to begin", func() error { return c.requestDrain(api.DrainRequest{Peer: p.ID, Begin: true}, nil) })
	done := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			for i := range drainedPins {
				if copies := c.copies(drained + i); copies < lo {
					c.fail("INV-DRAIN", "pin %d has %d intact copies of %d while %s is drained", drained+i, copies, lo, p.Name)
					return
				}
			}
			select {
			case <-done:
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	})
	return p, func() { close(done); watching.Wait() }
}

// copies counts the disks that have the numbered content pinned and intact.
func (c *Cluster) copies(number int) int {
	n := 0
	for _, p := range c.Peers() {
		if slices.Contains(p.Disk.Pins(), Cid(number).Cid) && p.Disk.Has(Cid(number).Cid) {
			n++
		}
	}
	return n
}

// awaitDrained waits until a peer can be removed.
func (c *Cluster) awaitDrained(p *Peer) {
	c.t.Helper()
	c.until(p.Name+" to be drained", func() error {
		var now api.Drain
		if err := c.requestDrain(api.DrainRequest{Peer: p.ID}, &now); err != nil {
			return err
		}
		if !now.Done || now.PinsLeft > 0 {
			return fmt.Errorf("%+v", now)
		}
		return nil
	})
}

// A drain completes while peers crash, including the drained one, and the leader changes. Removing
// the peer then loses nothing.
func TestDrainUnderFaults(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 5}, func(c *Cluster) {
		slow := c.slowFetches(500 * time.Millisecond)
		p, stop := c.beginDrain(2, 2)
		w := &Workload{Clients: 3, Keys: 5, Each: 1000, Think: time.Second}
		w.Begin(c)
		rng := c.newRand()
		for _, victim := range []*Peer{c.Leader(), p, c.others(p)[rng.IntN(4)]} {
			time.Sleep(time.Duration(rng.Int64N(int64(3 * time.Second))))
			victim.Crash(50)
			time.Sleep(time.Duration(rng.Int64N(int64(5 * time.Second))))
			c.Start(victim)
			slow()
		}
		w.End()
		c.awaitDrained(p)
		stop()
		c.remove(p)
		for i := range drainedPins {
			if copies := c.copies(drained+i) - oneIf(slices.Contains(p.Disk.Pins(), Cid(drained+i).Cid)); copies < 2 {
				t.Errorf("without %s pin %d has %d copies", p.Name, drained+i, copies)
			}
		}
	})
}

func oneIf(is bool) int {
	if is {
		return 1
	}
	return 0
}

// slowFetches delays every fetch of the nodes. Call the returned function to apply the delay to
// restarted nodes.
func (c *Cluster) slowFetches(takes time.Duration) (again func()) {
	again = func() {
		for _, p := range c.Peers() {
			fault := func(op fake.Op) error {
				if op.Name == "fetch" {
					time.Sleep(takes)
				}
				return nil
			}
			p.fault.Store(&fault)
		}
	}
	again()
	return again
}

// After a cancelled drain the peer keeps its remaining pins, and no pin is over-replicated.
func TestDrainCancelled(t *testing.T) {
	slow.Test(t)
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		p, stop := c.beginDrain(1, 2)
		c.slowFetches(10 * time.Second)
		time.Sleep(2 * time.Second)
		c.until("the drain to end", func() error { return c.requestDrain(api.DrainRequest{Peer: p.ID, Cancel: true}, nil) })
		c.Leader().Crash(50)
		c.Start()
		c.Heal()
		c.AwaitSettled()
		stop()
		c.until("no copies too many", func() error {
			for i := range drainedPins {
				if holders := c.Allocations(drained + i); len(holders) != 2 {
					return fmt.Errorf("pin %d is on %v", drained+i, holders)
				}
			}
			return nil
		})
		if len(p.Disk.Pins()) == 0 {
			t.Errorf("%s has kept nothing", p.Name)
		}
	})
}

// If a draining peer dies, its remaining pins are repaired and it can be removed.
func TestDrainOfDyingPeer(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		c.slowFetches(2 * time.Second)
		p, stop := c.beginDrain(1, 2)
		time.Sleep(2500 * time.Millisecond)
		stop()
		p.Crash(0)
		c.Heal()
		c.until("the pins to be with others", func() error {
			var now api.Drain
			if err := c.requestDrain(api.DrainRequest{Peer: p.ID}, &now); err != nil {
				return err
			}
			if now.Done {
				t.Errorf("%s is down and called drained", p.Name)
			}
			if now.PinsLeft > 0 {
				return fmt.Errorf("%+v", now)
			}
			return nil
		})
		c.remove(p)
	})
}
